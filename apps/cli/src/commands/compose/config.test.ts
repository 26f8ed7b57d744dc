import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { runCli } from "../../../test/run-cli.js";

const FILE = `services:
  app: {build: ., depends_on: [db], command: echo $$HOME}
  db: {image: localhost/db, volumes: [data:/data]}
  debug: {image: localhost/debug, profiles: [tools]}
volumes: {data: null, unused: null}
`;

/** Runs `flotilla compose` with one -f for each of `contents`. No cluster is running. */
function compose(words: string, contents = [FILE]) {
  const directory = mkdtempSync(join(tmpdir(), "compose-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = contents.flatMap((content, i) => {
    writeFileSync(join(directory, `${i}.yaml`), content);
    return ["-f", join(directory, `${i}.yaml`)];
  });
  return runCli(["compose", "-p", "shop", ...files, ...words.split(" ")]);
}

it.each([
  ["config", parse],
  ["config --format json", JSON.parse],
  ["config -o json", JSON.parse],
])("%s prints the merged project", async (words, read) => {
  const { code, text } = await compose(words, [FILE, "services: {db: {image: localhost/new}}"]);
  expect(code).toBe(0);
  expect(read(text)).toMatchObject({
    name: "shop",
    services: { app: { command: ["echo", "$$HOME"] }, db: { image: "localhost/new" } },
  });
});

it.each([
  ["config --services", "db\napp\n"],
  ["--profile tools config --services", "db\napp\ndebug\n"],
  ["config --services debug", "debug\n"],
  ["config --images", "localhost/db\nshop-app\n"],
  ["config --volumes", "data\n"],
  ["config --networks", "default\n"],
  ["config --profiles -o json", '[\n  "tools"\n]\n'],
  ["config --quiet", ""],
])("%s", async (words, text) => {
  expect(await compose(words)).toEqual({ code: 0, text });
});

it("reports an invalid file with its line and a hint", async () => {
  const { code, text } = await compose("config -q", [FILE, "services:\n  db:\n    imgae: a\n"]);
  expect(code).toBe(1);
  expect(text).toMatch(/1\.yaml:3: unknown key "imgae" in services\.db\n.*did you mean "image"\?/);
});

it("prints warnings with their line", async () => {
  const { code, text } = await compose("config -q", ["services:\n  db: {image: a$TAG}\n"]);
  expect(code).toBe(0);
  expect(text).toMatch(/^WARNING: .*0\.yaml:2: variable TAG is not set/);
});

it("fails for a mistake in x-flotilla, and warns of Docker's keys that are not supported", async () => {
  const docker = "services:\n  db:\n    image: a\n    uts: host\n  web: {image: UPPER}\n";
  const warned = await compose("config -q", [docker]);
  expect(warned.code).toBe(0);
  expect(warned.text).toMatch(/^WARNING: .*0\.yaml:4: services\.db\.uts: .*\n {2}hint/);
  expect(warned.text).toMatch(/0\.yaml:5: services\.web\.image: /);
  const own = "services:\n  db:\n    x-flotilla: {schedule: often, machin: m1}\n";
  const { code, text } = await compose("config -q", [docker, own]);
  expect(code).toBe(1);
  expect(text).toMatch(/1\.yaml:3: services\.db\.x-flotilla\.machin/);
  expect(text).toMatch(/1\.yaml:3: services\.db\.x-flotilla\.schedule/);
});

it("does not predict up's answer, which depends on what is deployed", async () => {
  const file = `services:
  db: {image: a}
  migrate: {image: a, depends_on: [db]}
  web:
    image: a
    network_mode: service:db
    depends_on: {migrate: {condition: service_completed_successfully}}
`;
  const { code, text } = await compose("config -q", [file]);
  expect(code).toBe(0);
  expect(text).toContain("the job migrate cannot run between services");
  expect(text).not.toMatch(/\bup\b/);
});
