import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { run } from "../run.js";

const PROGRAM = join(REPOSITORY, "apps/harness/dist/comparison.js");
export const timeout = 900_000 * PATIENCE;

/** Runs the program of `npm run compare:docker`. */
export const compare = (...args: string[]) =>
  run(process.execPath, [PROGRAM, "--no-shrink", ...args], { timeoutMs: timeout });
