import { expect } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { run } from "../run.js";

/** Runs `npm start` on a built checkout, and returns its output. */
export async function npmStart(...args: string[]): Promise<string> {
  const command = ["--prefix", REPOSITORY, "start", "--", "--once", "--fresh", ...args];
  const { code, stdout, stderr } = await run("npm", command, { timeoutMs: 290_000 });
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/^Dashboard: http:\/\/\S+$/m);
  return stdout;
}
