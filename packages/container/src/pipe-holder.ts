import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { ContainerError } from "./errors.js";
import { helperScript } from "./helper/script.js";
import { defaultPerl } from "./programs.js";

/** Four times the default, which saves as many system calls. */
const CAPACITY_BYTES = 256 * 1024;

/** A process that holds one end of some anonymous pipes, until it is disposed of. */
export interface PipeHolder extends Disposable {
  /** A path in /proc for each pipe, by which either end can be opened. */
  readonly paths: readonly string[];
}

/** Creates a pipe for each of `ends`, and holds that end of it. */
export async function holdPipes(ends: readonly ("read" | "write")[]): Promise<PipeHolder> {
  const script = join(dirname(await helperScript()), "pipes.pl");
  const options = { detached: true, env: { LC_ALL: "C" }, cwd: "/" };
  const child = spawn(defaultPerl(), [script, String(CAPACITY_BYTES), ...ends], options);
  const paths = await readPaths(child).catch((error: unknown) => {
    throw new ContainerError("resources", `cannot create pipes: ${messageOf(error)}`);
  });
  return { paths, [Symbol.dispose]: () => void child.stdin.destroy() };
}

async function readPaths(child: ChildProcessWithoutNullStreams): Promise<string[]> {
  // If file descriptors are exhausted, the child has no streams and only emits an error.
  await once(child, "spawn");
  let reason = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    reason ||= text.trim();
  });
  const line = await Promise.race([
    once(child.stdout, "data").then(([chunk]) => String(chunk)),
    once(child, "close").then(() => undefined),
  ]);
  if (line === undefined) throw new Error(reason || "perl was killed");
  return line.trim().split(" ");
}
