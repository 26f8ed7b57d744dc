import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { clusterProblems, slownessProblems } from "../../../../scripts/test/quick-tier.mjs";
import { allTestFiles, selectTests } from "../../../../scripts/test/selection.mjs";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { temporaryDirectory } from "../support.js";

const THIS_FILE = "apps/harness/test/tooling/selection.integration.test.ts";
const selected = (args, mode = "integration") =>
  selectTests(args, mode).files.map((path) => relative(REPOSITORY, path));

describe("the arguments of a test command", () => {
  it.each([
    "harness",
    "harness/test/tooling/sel",
    "Tooling/Selection",
    "./apps/harness/",
    join(REPOSITORY, THIS_FILE),
  ])("select a file by any part of its path: %s", (area) => {
    expect(selected([area])).toContain(THIS_FILE);
  });

  it("do not take an option's value for an area", () => {
    expect(selected(["-t", "raft", THIS_FILE])).toEqual([THIS_FILE]);
  });

  it("leave FILE:LINE to vitest", () => {
    expect(selectTests([`${THIS_FILE}:12`], "integration")).toMatchObject({
      files: [],
      problems: [],
    });
  });

  it("select a long test in the full tier or by its name, and otherwise report it as not run", () => {
    const soak = "apps/harness/test/soak/application.full.test.ts";
    expect(selected(["harness"])).not.toContain(soak);
    expect(selectTests(["harness"], "integration").notRun).toContain(soak);
    expect(selectTests([THIS_FILE], "integration").notRun).toEqual([]);
    expect(selected(["harness"], "full")).toContain(soak);
    expect(selected([soak])).toEqual([soak]);
  });

  it.each([
    [["harness/test/soak"], "hint: run `npm run test:full -- harness/test/soak`"],
    [["harness/test/exec."], "hint: run `npm run test:cluster -- harness/test/exec.`"],
    [["debian-11.vm"], "npm run test:vm"],
    [["--shard=0/4"], "--shard=K/N"],
    [["--shard", "5/4"], "--shard=K/N"],
    [["--shard=x"], "--shard=K/N"],
    [[THIS_FILE, "--shard=1/2"], "N at most 1,"],
  ])("are refused with a hint: %j", (args, hint) => {
    expect(selectTests(args, "integration").problems).toEqual([expect.stringContaining(hint)]);
  });

  it("may name the last shard", () => {
    expect(selectTests(["--shard=4/4"], "full").problems).toEqual([]);
  });

  it("stop the command before the build if one of several areas is mistyped", () => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ["scripts/test/main.mjs", "test", "packages/update", "packages/schedular"],
      { cwd: REPOSITORY, encoding: "utf8" },
    );
    expect(stderr).toContain('error: no test file has "packages/schedular" in its path');
    expect({ status, stdout }).toEqual({ status: 1, stdout: "" });
  });
});

describe("the quick tier", () => {
  it("has no test that imports a cluster fixture", () => {
    expect(clusterProblems(allTestFiles())).toEqual([]);
  });

  it("refuses a test that reaches a cluster fixture through a helper", () => {
    const checkout = temporaryDirectory();
    const sources = {
      "src/process/real-process.ts": "",
      "test/helper.ts": 'export { RealProcess } from "../src/process/real-process.js";',
      "test/a.test.ts": 'import {\n  type Exit,\n  RealProcess,\n} from "./helper.js";',
      "test/b.cluster.test.ts": 'import { RealProcess } from "./helper.js";',
      "test/c.test.ts": 'import type { RealProcess } from "./helper.js";',
    };
    for (const [name, text] of Object.entries(sources)) {
      const path = join(checkout, "apps/harness", name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
    }
    const tests = Object.keys(sources).flatMap((name) =>
      name.endsWith(".test.ts") ? `apps/harness/${name}` : [],
    );
    expect(clusterProblems(tests, checkout)).toEqual([
      "apps/harness/test/a.test.ts imports a cluster fixture\nhint: rename it to *.cluster.test.ts",
    ]);
  });

  it("refuses a file with more than 5% of the CPU time, except the demo", () => {
    const files = [
      { path: "apps/harness/test/demo/demo.test.ts", cpuSeconds: 89 },
      { path: "packages/kv/src/slow.test.ts", cpuSeconds: 6 },
      { path: "packages/kv/src/quick.test.ts", cpuSeconds: 5 },
    ];
    expect(slownessProblems(files)).toEqual([expect.stringContaining("slow.test.ts took 6 of")]);
  });
});
