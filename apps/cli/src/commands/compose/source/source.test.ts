import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { composeCommand } from "@flotilla/client/internal";
import { formatProject, loadProject } from "@flotilla/compose";
import { readSource } from "@flotilla/deploy/internal";
import { expect, it, onTestFinished } from "vitest";
import { writeSource } from "./write-source.js";

function folderWith(files = {}) {
  const folder = fs.mkdtempSync(join(tmpdir(), "source-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  for (const [path, content] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(folder, path)), { recursive: true });
    fs.writeFileSync(join(folder, path), content);
  }
  return folder;
}

function filesIn(folder, encoding = "utf8") {
  const paths = fs.readdirSync(folder, { recursive: true });
  const files = paths.filter((path) => fs.lstatSync(join(folder, path)).isFile());
  return Object.fromEntries(
    files.map((path) => [path, fs.readFileSync(join(folder, path), encoding)]),
  );
}

function sourceWith(paths, directory = "/srv/shop") {
  return { directory, files: paths.map((path) => ({ path, mode: 0o600, content: btoa("new") })) };
}

it.each([
  ["the file that a search finds", {}, true],
  ["a file without its override", { "compose.override.yaml": "{}" }, false],
  ["another file than COMPOSE_FILE", { ".env": "COMPOSE_FILE=prod.yaml" }, false],
])("records whether -f is needed, if it names %s", async (_title, more, hasDefaultFiles) => {
  const cwd = folderWith({ "compose.yaml": "services: { web: { image: web } }", ...more });
  const project = await loadProject({ cwd, environment: {}, files: ["compose.yaml"] });
  expect(await readSource(project)).toMatchObject({ hasDefaultFiles });
});

it("writes every file of a project back byte for byte, except the secrets of builds", async () => {
  const cwd = folderWith({
    "compose.yaml": `\ufeffinclude: [db/compose.yaml]\r
services:\r
  web: { extends: { file: base.yaml, service: base }, secrets: [key], configs: [site] }\r
  tool: { build: { context: ., secrets: [npm] }, profiles: [tools], env_file: tool.env }\r
secrets: { key: { file: key.bin }, npm: { file: npmrc } }\r
configs: { site: { file: "étc/my site.conf" } }`,
    "compose.override.yaml": "# café\nservices: { web: { label_file: labels } }",
    "base.yaml": "services: { base: { image: web:$TAG } }",
    ".env": "\ufeffTAG=2\r\nCOMPOSE_PROFILES=a, b\r\n",
    "db/compose.yaml": "services: { db: { image: $DB } }",
    "db/.env": "DB=postgres",
    "étc/my site.conf": "",
    "key.bin": Buffer.of(0, 255, 13, 10),
    "tool.env": "A=1",
    labels: "a=b",
    npmrc: "token",
  });
  fs.chmodSync(join(cwd, "key.bin"), 0o400);
  const options = { cwd, name: "shop", environment: { COMPOSE_PROFILES: "c" } };
  const project = await loadProject(options);
  const source = await readSource(project, await loadProject({ ...options, profiles: ["*"] }));
  expect(source).toMatchObject({ directory: cwd, profiles: ["c"], defaultProfiles: ["a", "b"] });

  const folder = join(folderWith(), "new/shop");
  await writeSource(source, folder);
  const { npmrc: _, ...expected } = filesIn(cwd, "hex");
  expect(filesIn(folder, "hex")).toEqual(expected);
  expect(fs.statSync(join(folder, "key.bin")).mode & 0o777).toBe(0o400);
  expect(fs.statSync(folder).mode & 0o777).toBe(0o700);
  const again = await loadProject({ ...options, cwd: folder });
  expect(formatProject(again, "json").replaceAll(folder, cwd)).toBe(formatProject(project, "json"));
});

it("keeps standard input, and lists a file that does not fit without its content", async () => {
  const cwd = folderWith({ a: "a".repeat(300_000), b: "b".repeat(300_000), c: "c" });
  const text = `services: { web: { image: web, configs: [a, b, c] } }
configs: { a: { file: a }, b: { file: b }, c: { file: c } }`;
  const source = await readSource(await loadProject({ cwd, files: ["-"], stdin: [text] }));
  const written = await writeSource(source, folderWith());
  expect(written.map(({ path, result }) => `${path} ${result}`)).toEqual([
    "compose.stdin.yaml written",
    "a written",
    "b missing",
    "c written",
  ]);
});

it("keeps every file that it replaces, and leaves equal ones alone", async () => {
  const folder = folderWith({ a: "edited", "a.~1~": "older", b: "new", "c/data": "data" });
  const written = await writeSource(
    sourceWith(["/srv/shop/a", "/srv/shop/b", "/srv/shop/c"]),
    folder,
  );
  expect(written.map(({ keptAs, result }) => keptAs ?? result)).toEqual([
    "a.~2~",
    "unchanged",
    "c.~1~",
  ]);
  expect(filesIn(folder)).toEqual({
    a: "new",
    "a.~1~": "older",
    "a.~2~": "edited",
    b: "new",
    c: "new",
    "c.~1~/data": "data",
  });
});

it("writes nothing outside the folder", async () => {
  const root = folderWith({ "other/file": "other", "shop/keep": "" });
  const folder = join(root, "shop");
  fs.symlinkSync("../other/file", join(folder, "link"));
  await writeSource(
    sourceWith(["/srv/shop/link", "/srv/shop/../other/file", "/srv/shop2/x"]),
    folder,
  );
  await writeSource(sourceWith(["C:/shop/sub/a", "D:/b"], "C:/shop"), folder);
  expect(filesIn(root)).toEqual({
    "other/file": "other",
    "shop/keep": "",
    "shop/link": "new",
    "shop/sub/a": "new",
    "shop/.outside/D/b": "new",
    "shop/.outside/srv/other/file": "new",
    "shop/.outside/srv/shop2/x": "new",
  });

  fs.symlinkSync("../other", join(folder, "linked"));
  const writing = writeSource(sourceWith(["/srv/shop/first", "/srv/shop/linked/file"]), folder);
  await expect(writing).rejects.toThrow("linked is a symbolic link");
  expect(fs.existsSync(join(folder, "first"))).toBe(false);
});

it("gives a command that repeats the options of the last up", () => {
  const source = {
    directory: "/srv/Ann's shop",
    composeFiles: ["/srv/Ann's shop/deploy/prod.yaml"],
    envFiles: ["/etc/shop.env"],
    profiles: ["*"],
    defaultProfiles: [],
  };
  expect(composeCommand("shop", source)).toBe(
    "cd '/srv/Ann'\\''s shop' && flotilla compose -p shop -f deploy/prod.yaml " +
      "--project-directory . --env-file /etc/shop.env --profile '*'",
  );
});
