import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { InPlace } from "./in-place.js";

const STAGED = "data/.flotilla-rollback-id";

function setUp() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-in-place-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script: string) =>
    execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" });
  sh(`mkdir -p data/sub kept/sub outside; chmod 710 kept; echo safe >outside/file
    echo new | tee data/both data/.added data/sub/added; ln -s ../outside data/link
    echo old | tee kept/both kept/content kept/sub/file; ln -s both kept/link`);
  const list = (name: string) =>
    sh(`cd ${name}; find . -printf '%p %m %y %l\\n' | sort; grep -r . | sort`);
  const at = (name: string, isFile = false) =>
    new InPlace({ path: join(root, name), isFile }, "id", new AbortController().signal);
  return { root, sh, list, at };
}

it.for([
  ["it began", ":"],
  ["it had deleted some files", "rm -r data/sub"],
  [
    "it had moved some files",
    `rm -r data/* data/.added; mv ${STAGED} ${STAGED}.moving; mv ${STAGED}.moving/sub data`,
  ],
])("replaces a directory's files after a crash when %s", { timeout: 60_000 }, async ([, crash]) => {
  const { root, sh, list, at } = setUp();
  const { ino } = statSync(join(root, "data"));
  await at("data").stage(join(root, "kept"));
  sh(crash);
  await at("data").install();
  await at("data").install();
  expect(list("data")).toBe(list("kept"));
  expect([statSync(join(root, "data")).ino, sh("cat outside/file")]).toEqual([ino, "safe\n"]);
});

it("drops staged files, and replaces a single file", { timeout: 60_000 }, async () => {
  const { root, sh, list, at } = setUp();
  const before = list("data");
  await at("data").stage(join(root, "kept"));
  await at("data").drop();
  expect(list("data")).toBe(before);
  await at("data/both", true).stage(join(root, "kept"));
  await at("data/both", true).install();
  expect(sh("cat data/both; ls data")).toBe("old\nboth\nlink\nsub\n");
});
