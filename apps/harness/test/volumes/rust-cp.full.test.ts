import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { machine, tmpdir } from "node:os";
import { join } from "node:path";
import { DOCKER_ROOT } from "@flotilla/test-support";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished } from "vitest";
import { root } from "../../../../scripts/run.mjs";
import { newestPath } from "../../../../scripts/tested-programs.mjs";
import { run } from "../run.js";

const COREUTILS = newestPath("coreutils");
/** The program needs the libraries of its own release of Debian, which Docker's tree has. */
const LIBRARIES = `${DOCKER_ROOT}/usr/lib/${machine()}-linux-gnu`;
const TESTS = [
  "volumes/disk-usage.integration.test.ts",
  "volumes/live-copy/live-copy.integration.test.ts",
  "data/machine/in-place.integration.test.ts",
  "data/machine/checkpoint-disk.integration.test.ts",
].map((file) => join(root, "apps/node/src/features", file));

const canRun = canMount && [COREUTILS, LIBRARIES].every(existsSync);
if (!canRun) console.warn("skipped: needs root, rust-coreutils and Docker's tree");

it.runIf(canRun)(
  "passes the tests of copying and measuring with Rust's programs",
  { timeout: 900_000 },
  async () => {
    const bin = mkdtempSync(join(tmpdir(), "flotilla-rust-cp-"));
    onTestFinished(() => rmSync(bin, { recursive: true }));
    const loader = `${LIBRARIES}/ld-linux-*.so.? --library-path ${LIBRARIES}`;
    for (const name of ["cp", "du"]) {
      const script = `#!/bin/sh\nexec ${loader} ${COREUTILS} ${name} "$@"\n`;
      writeFileSync(join(bin, name), script, { mode: 0o755 });
    }
    const env = { PATH: `${bin}:${process.env.PATH}` };
    expect((await run("cp", ["--version"], { env })).stdout).toContain("uutils");

    const vitest = [
      join(root, "node_modules/vitest/vitest.mjs"),
      "run",
      `--root=${root}`,
      ...TESTS,
    ];
    const { code, stdout, stderr } = await run(process.execPath, vitest, {
      env,
      timeoutMs: 850_000,
    });
    expect(code, stdout + stderr).toBe(0);
  },
);
