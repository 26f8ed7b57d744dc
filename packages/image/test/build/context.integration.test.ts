import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { contextImages } from "../../src/build/context/pack.js";
import { type LocalContextOptions, packContext } from "../../src/build/index.js";
import { useDirectories } from "./support.js";

const directoryOf = useDirectories();

async function packedFiles(options: LocalContextOptions) {
  const input = await buffer(await packContext(options));
  const names = execFileSync("tar", ["t"], { input, encoding: "utf8" }).trim().split("\n");
  return names.slice(1).filter((name) => !name.endsWith("/"));
}

const NAMES = ["(a)/c++", "A.md", "constructor", "deps/keep/x", "deps/y", "src/a.md", "src/b.log"];

test.each([
  ["*.md", ["A.md"]],
  ["**/*.md\n!A.md", ["src/a.md"]],
  ["a.md\n# src\n\n", []],
  ["\uFEFF/deps/\r\n ./src/?.log \r\n", ["deps/keep/x", "deps/y", "src/b.log"]],
  ["deps\n!deps/keep", ["deps/y"]],
  ["deps\n!**/x", ["deps/y"]],
  ["!src/a.md\nsrc/[a-b].*", ["src/a.md", "src/b.log"]],
  ["(a)/c++\nconstructor", ["(a)/c++", "constructor"]],
])(".dockerignore %j excludes %j", async (rules, excluded) => {
  const files = Object.fromEntries(NAMES.map((name) => [name, ""]));
  const directory = directoryOf({ ...files, ".dockerignore": rules });
  expect(await packedFiles({ directory, dockerfile: { content: "" } })).toEqual(
    [...NAMES, ".dockerignore"].filter((name) => !excluded.includes(name)).sort(),
  );
});

test("a Dockerfile outside the context brings its own ignore file", async () => {
  const directory = directoryOf({ a: "", b: "", ".dockerignore": "a" });
  const other = directoryOf({
    web: "FROM --platform=linux/s390x a/b",
    "web.dockerignore": "b\n.*",
  });
  const options = { directory, dockerfile: join(other, "web") };
  expect(await packedFiles(options)).toEqual(["a"]);
  expect(await contextImages(options)).toEqual(["docker.io/a/b:latest"]);
});

test("names what is missing or malformed", async () => {
  const directory = directoryOf({ ".dockerignore": "a\n[b" });
  await expect(packContext({ directory })).rejects.toThrow("has no Dockerfile");
  await expect(packContext({ directory: join(directory, "x") })).rejects.toThrow("not a directory");
  await expect(packContext({ directory, dockerfile: { content: "" } })).rejects.toThrow(
    '.dockerignore:2: invalid pattern "[b"',
  );
});

test.each([
  ["Dockerfile", Buffer.from("\uFEFFFROM scratch\n", "utf16le"), 1],
  ["Dockerfile", Buffer.from("FROM scratch\nENV CITY=Zürich\n", "latin1"), 2],
  [".dockerignore", Buffer.from("\uFEFFsecret\n", "utf16le"), 1],
])("refuses a %s that is not UTF-8, and names the line and the fix", async (name, bytes, line) => {
  const directory = directoryOf({ Dockerfile: "FROM scratch" });
  writeFileSync(join(directory, name), bytes);
  await expect(packedFiles({ directory })).rejects.toMatchObject({
    code: "invalid-dockerfile",
    message: expect.stringContaining(`${name} is not UTF-8 text (line ${line})`),
    hint: "save the file as UTF-8",
  });
});
