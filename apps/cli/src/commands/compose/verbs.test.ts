import { Command } from "commander";
import { expect, it } from "vitest";
import { parseRunMount } from "../../one-off/run-mounts.js";
import { formatRows } from "../../output/template-rows.js";
import { createProgram } from "../../program.js";
import { projectNameOf } from "../../projects/invocation.js";

it.each([
  ["watch web --no-up", "up --build"],
  ["exec -d web ls", "run -d"],
  ["up --attach web", "logs -f"],
  ["stop --dry-run", "up, create, scale, update, down and rollback"],
])("names the alternative to compose %s", async (words, hint) => {
  const parsed = createProgram({}).parseAsync(["compose", ...words.split(" ")], { from: "user" });
  await expect(parsed).rejects.toMatchObject({ exitCode: 2, hint: expect.stringContaining(hint) });
});

it("refuses a project name that is a prefix of another project's secrets", async () => {
  const nameOf = (name: string) =>
    projectNameOf({ command: new Command(), environment: { COMPOSE_PROJECT_NAME: name } });
  expect(await nameOf("shop")).toBe("shop");
  await expect(nameOf("shop.secret")).rejects.toThrow("invalid project name");
});

const ROWS = [{ fields: { Name: "web\u001b", Ports: [80] }, labels: { tier: "front" } }];
const FIELDS = ["Name", "Ports"];

it.each([
  ["json", '{"Name":"web\\u001b","Ports":[80]}\n'],
  ['{{ json .Ports }}\\t{{.Label "tier"}}/{{.Label "constructor"}}', "[80]\tfront/\n"],
  ['table {{.Ports}}\\t{{.Label "tier"}}', "PORTS\tTIER\n[80]\tfront\n"],
])("formats rows with %s", (format, text) => {
  expect(formatRows(format, ROWS, FIELDS)).toBe(text);
});

it("escapes control characters in a field", () => {
  expect(formatRows("{{.Name}}", ROWS, FIELDS)).toMatch(/^web[ -~]+\n$/);
});

it.each([
  ["{{.Nmae}}", "cannot evaluate {{.Nmae}}"],
  ["{{range .Ports}}", "{{range .Ports}} has no {{end}}"],
])("refuses %s even without rows", (format, message) => {
  expect(() => formatRows(format, [], FIELDS)).toThrow(message);
});

it.each([
  ["data:/data:ro,z", { kind: "volume", source: "data", target: "/data", readOnly: true }],
  ["/cache/", { kind: "volume", source: undefined, target: "/cache", readOnly: false }],
  [".:/src", { kind: "local", source: process.cwd() }],
  ["/project/dumps:/dumps", { kind: "local", source: "/project/dumps" }],
  ["/project-2:/other", { kind: "host" }],
])("reads the mount %s", (text, mount) => {
  expect(parseRunMount(text, "/project")).toMatchObject(mount);
});

it.each(["a:b", "a:/", "a/b:/c", "a:/b:rx", "a:/b:ro:z", "a:/b\nUser=0", ":/b"])(
  "refuses the mount %j",
  (text) => expect(() => parseRunMount(text, "/project")).toThrow("invalid volume"),
);
