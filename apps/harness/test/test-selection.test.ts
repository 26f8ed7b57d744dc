import { spawnSync } from "node:child_process";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { selectTests } from "../../../scripts/test-selection.mjs";
import { REPOSITORY } from "../src/cluster/executables.js";

const THIS_FILE = "apps/harness/test/test-selection.test.ts";
const selected = (args, isFull = false) =>
  selectTests(args, isFull).files.map((path) => relative(REPOSITORY, path));

describe("the arguments of npm test", () => {
  it.each([
    "harness",
    "harness/test/test-sel",
    "Test-Selection",
    "./apps/harness/",
    join(REPOSITORY, THIS_FILE),
  ])("select a file by any part of its path: %s", (area) => {
    expect(selected([area])).toContain(THIS_FILE);
  });

  it("do not take an option's value for an area", () => {
    expect(selected(["-t", "raft", THIS_FILE])).toEqual([THIS_FILE]);
  });

  it("leave FILE:LINE to vitest", () => {
    expect(selectTests([`${THIS_FILE}:12`], false)).toMatchObject({ files: [], problems: [] });
  });

  it("select a long test in the full tier or by its name, and otherwise report it as not run", () => {
    const soak = "apps/harness/test/soak/application.full.test.ts";
    expect(selected(["harness"])).not.toContain(soak);
    expect(selectTests(["harness"], false).notRun).toContain(soak);
    expect(selectTests([THIS_FILE], false).notRun).toEqual([]);
    expect(selected(["harness"], true)).toContain(soak);
    expect(selected([soak])).toEqual([soak]);
  });

  it.each([
    [["harness/test/soak"], "hint: run `npm run test:full -- harness/test/soak`"],
    [["debian-11.vm"], "npm run test:vm"],
    [["--shard=0/4"], "--shard=K/N"],
    [["--shard", "5/4"], "--shard=K/N"],
    [["--shard=x"], "--shard=K/N"],
    [[THIS_FILE, "--shard=1/2"], "N at most 1,"],
  ])("are refused with a hint: %j", (args, hint) => {
    expect(selectTests(args, false).problems).toEqual([expect.stringContaining(hint)]);
  });

  it("may name the last shard", () => {
    expect(selectTests(["--shard=4/4"], true).problems).toEqual([]);
  });

  it("stop the command before the build if one of several areas is mistyped", () => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ["scripts/test.mjs", "packages/update", "packages/schedular"],
      { cwd: REPOSITORY, encoding: "utf8" },
    );
    expect(stderr).toContain('error: no test file has "packages/schedular" in its path');
    expect({ status, stdout }).toEqual({ status: 1, stdout: "" });
  });
});
