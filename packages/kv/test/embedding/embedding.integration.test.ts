import { execFile } from "node:child_process";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../support/temporary.js";

const run = promisify(execFile);
const packageFolder = join(import.meta.dirname, "../..");

test("stores, a cluster and clients leave nothing: no handle, no port, no file", async () => {
  await using temporary = await temporaryDirectory();
  const script = join(packageFolder, "../../scripts/run-typescript.mjs");
  // Ends only when nothing is left that could do anything, or at the time limit, which throws.
  const { stdout } = await run(process.execPath, [script, "test/embedding/exits.ts"], {
    cwd: packageFolder,
    env: { ...process.env, TMPDIR: temporary.path },
    timeout: 100_000,
  });
  expect(JSON.parse(stdout)).toEqual({ before: 6, after: 0 });
  expect(await readdir(temporary.path)).toEqual([]);
});
