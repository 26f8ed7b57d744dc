import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, it } from "vitest";
import { RELEASED_NODE } from "../../../../scripts/releases.mjs";
import { ETCD, FLOTILLA, FLOTILLAD } from "../../src/cluster/executables.js";

it.runIf(existsSync(RELEASED_NODE)).each([
  ["flotilla", FLOTILLA],
  ["flotillad", FLOTILLAD],
  ["etcd", ETCD],
])("%s refuses the Node of earlier releases, and names the fix", (name, program) => {
  expect(spawnSync(RELEASED_NODE, [program, "--version"], { encoding: "utf8" })).toMatchObject({
    status: 1,
    stdout: "",
    stderr: expect.stringMatching(
      `^error: ${name} needs Node 26 or later, but .*/node is v24.*\n  hint: update that Node`,
    ),
  });
});
