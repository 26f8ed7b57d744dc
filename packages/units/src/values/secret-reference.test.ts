import { expect, it } from "vitest";
import { loadUnit, parseUnitFile } from "../index.js";
import { readSecretReference } from "./secret-reference.js";

function load(lines) {
  const text = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\n${lines}\n`;
  return loadUnit("web@1.service", parseUnitFile(text));
}

it.each([
  ["db", false, { type: "credential", target: "db" }],
  ["db", true, { type: "mount", target: "/run/secrets/db" }],
  ["db,target=pw", false, { type: "credential", target: "pw" }],
  ["db,type=mount,target=a/b", false, { type: "mount", target: "/run/secrets/a/b" }],
  ["db,type=env,target=PW", true, { type: "env", target: "PW" }],
  ['"db,target=/my app/%i"', false, { type: "mount", target: "/my app/1" }],
  [
    "db,target=/pw,uid=0,gid=33,mode=0440",
    false,
    { type: "mount", target: "/pw", uid: 0, gid: 33, mode: 0o440 },
  ],
])("reads Secret=%s (container: %s)", (text, inContainer, expected) => {
  const [use] = load(`Secret=${text}`).unit.flotilla.secrets;
  expect(readSecretReference("secret", use, inContainer)).toEqual({
    kind: "secret",
    name: "db",
    ...expected,
  });
});

it("collects entries, and an empty value resets them", () => {
  const { flotilla } = load("Secret=a\nSecret=\nSecret=b c\nConfig=d").unit;
  expect(flotilla.secrets.map(({ name }) => name)).toEqual(["b", "c"]);
  expect(flotilla.configs).toEqual([{ name: "d", options: {} }]);
});

it.each([
  ["db-%i", "is not a secret name"],
  ["../db", "is not a secret name"],
  ["db,traget=x", "Unknown option"],
  ["db,target", "has no value"],
  ["db,type=file", "Invalid type"],
  ["db-password,type=env", "Invalid variable name"],
  ["db,type=env,mode=0400", "only to type=mount"],
  ["db,type=credential,target=a/b", "Invalid credential name"],
  ["db,target=/a/../b", "Invalid target"],
  ["db,target=/a/", "Invalid target"],
  ["db,target=/a,uid=www", "Invalid uid"],
  ["db,target=/a,mode=4755", "Invalid mode"],
  ['"db', "not closed"],
])("reports Secret=%s as an error on its line", (text, message) => {
  const { diagnostics } = load(`Secret=${text}`);
  expect(diagnostics).toMatchObject([
    { severity: "error", message: expect.stringContaining(message), span: { start: { line: 4 } } },
  ]);
});

it("accepts a template whose target depends on the instance", () => {
  const text = "[Service]\nExecStart=/bin/true\n[X-Flotilla]\nConfig=a,target=/etc/%i/%i\n";
  expect(loadUnit("web@.service", parseUnitFile(text)).diagnostics).toEqual([]);
});
