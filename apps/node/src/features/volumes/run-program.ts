import { spawn } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { NodeError } from "../../errors.js";

/** A program that was started. */
export interface Program {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** Rejects with the program's error output, unless its exit status is accepted. */
  readonly done: Promise<void>;
}

const STDERR_LIMIT = 1_000;

/** The search path for programs. btrfs-progs may be in sbin. */
export const PROGRAM_PATH: string = `${process.env["PATH"] ?? "/usr/bin:/bin"}:/usr/sbin:/sbin`;

/** Returns the command that runs one of the programs which are built with the daemon. */
export function ownProgram(name: "volume-digest" | "live-copy" | "precopy"): string[] {
  const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
  return [process.execPath, join(root, `dist/${name}.js`)];
}

/** Starts a program in its own process group. It is killed when the signal aborts. */
export function startProgram(
  [command = "", ...args]: readonly string[],
  signal: AbortSignal,
  accepted: readonly number[] = [0],
): Program {
  // TAR_OPTIONS, for one, must not get through.
  const env = { PATH: PROGRAM_PATH, LC_ALL: "C.UTF-8" };
  const child = spawn(command, args, { env, signal, killSignal: "SIGKILL", detached: true });
  child.stdin.on("error", () => undefined);
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(0, STDERR_LIMIT);
  });
  const done = once(child, "close").then(([status, killedBy]) => {
    if (accepted.includes(status)) return;
    const text = stderr.trim().split("\n", 3).join("; ");
    throw new NodeError(
      "failed",
      text || `${command} ended with ${killedBy ?? `status ${status}`}`,
    );
  });
  done.catch(() => undefined);
  return { stdin: child.stdin, stdout: child.stdout, done };
}

/** Runs a program and returns its output, which must be short. */
export async function runProgram(argv: readonly string[], signal: AbortSignal): Promise<string> {
  const { stdin, stdout, done } = startProgram(argv, signal);
  stdin.end();
  const [chunks] = await Promise.all([stdout.toArray(), done]);
  return Buffer.concat(chunks).toString("utf8").trim();
}

/** Feeds a program, and streams its output. Throws at the end if either of them is incomplete. */
export async function* streamProgram(
  argv: readonly string[],
  input: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { stdin, stdout, done } = startProgram(argv, signal);
  const fed = pipeline(input, stdin, { signal });
  fed.catch(() => undefined);
  yield* stdout;
  await done;
  await fed;
}
