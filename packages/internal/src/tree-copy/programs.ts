import { spawn } from "node:child_process";
import { addAbortListener, once } from "node:events";
import { buffer, text } from "node:stream/consumers";

/** The process groups of the programs that run. */
const groups = new Set<number>();

/** A program has failed. */
export class ProgramError extends Error {
  /** Its whole error output. */
  readonly lines: readonly string[];

  constructor(lines: readonly string[]) {
    super(lines.slice(0, 3).join("; "));
    this.lines = lines;
  }
}

/** How a program is run. */
export interface RunOptions {
  /** Kills the program, with its children. */
  readonly signal?: AbortSignal;
  readonly input?: Buffer;
  readonly cwd?: string;
  /** The exit statuses that are no failure. */
  readonly accepted?: number[];
  /** Any other status is no failure either if this accepts each line of the error output. */
  readonly tolerates?: (line: string) => boolean;
}

/** Tells whether a line of error output is about a file that no longer exists. */
export function hasVanished(line: string): boolean {
  return line.includes("No such file or directory");
}

/** Runs a program, and returns its output. Rejects with ProgramError unless its exit status is accepted. */
export async function run(
  [command = "", ...args]: readonly string[],
  options: RunOptions = {},
): Promise<Buffer> {
  const { input, cwd, accepted = [0], tolerates, signal } = options;
  signal?.throwIfAborted();
  // Messages are matched in English, and variables such as TAR_OPTIONS must not get through.
  const env = { PATH: process.env["PATH"], LC_ALL: "C.UTF-8" };
  const child = spawn(command, args, { cwd, env, detached: true });
  const { pid } = child;
  if (pid !== undefined) groups.add(pid);
  using _listener =
    signal && pid !== undefined ? addAbortListener(signal, () => killGroup(pid)) : undefined;
  child.stdin.on("error", () => undefined).end(input);
  const [[status, killedBy], output, errors] = await Promise.all([
    once(child, "close").finally(() => groups.delete(pid ?? 0)),
    buffer(child.stdout),
    text(child.stderr),
  ]);
  signal?.throwIfAborted();
  if (accepted.includes(status)) return output;
  const reason = errors.trim() || `${command} ended with ${killedBy ?? `status ${status}`}`;
  const lines = reason.split("\n");
  if (killedBy === null && tolerates && lines.every(tolerates)) return output;
  throw new ProgramError(lines);
}

/** Kills the programs that run, with their children. */
export function endPrograms(): void {
  for (const group of groups) killGroup(group);
}

function killGroup(group: number): void {
  try {
    process.kill(-group, "SIGKILL");
  } catch {
    // It has just exited.
  }
}
