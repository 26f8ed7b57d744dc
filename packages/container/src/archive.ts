import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, openSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { writeChunk } from "@flotilla/internal/node";
import { ContainerError } from "./errors.js";
import { helperScript } from "./helper/script.js";
import { holdPipes } from "./pipe-holder.js";
import { PipeReader } from "./pipe-reader.js";
import { defaultPerl } from "./programs.js";
import { ARCHITECTURES } from "./seccomp/call-numbers.js";

/** A path in a container. Links are resolved in the container's root, and never reach the host. */
export interface ContainerPath {
  /** The host PID of the container's first process. */
  readonly pid: number;
  /** A relative path starts at the container's root. */
  readonly path: string;
  readonly signal: AbortSignal;
}

const CALLS = ["setns", "setgroups", "setresgid", "setresuid", "fchownat", "mknodat", "syncfs"];
const MESSAGE_MAX = 4_096;
const NO_PATH = 2;

/**
 * Streams a container's file or directory as a tar archive whose top entry has the path's last name.
 * With `follow`, a path that is a symbolic link stands for its target. With `reusesMemory`, which is
 * faster, a chunk is valid only until the next one is requested.
 *
 * @throws ContainerError "no-path", or "copy-failed" if the archive is incomplete.
 */
export async function* packContainerPath(
  source: ContainerPath & { readonly follow?: boolean; readonly reusesMemory?: boolean },
): AsyncGenerator<Uint8Array> {
  using holder = await holdPipes(["write"]);
  const [pipe = ""] = holder.paths;
  using archive = new PipeReader(pipe);
  const output = openSync(pipe, constants.O_WRONLY);
  holder[Symbol.dispose]();
  const starting = startArchiver(source, "pack", source.follow && "follow", output);
  const { stdin, done } = await starting.finally(() => closeSync(output));
  stdin.end();
  for await (const chunk of archive) yield source.reusesMemory ? chunk : Buffer.from(chunk);
  await done;
}

/**
 * Extracts a tar archive into a container's directory, with numeric owners, and syncs it. With
 * `rename`, a path that is no directory becomes the archive's top entry. Files are replaced atomically.
 * The source may reuse a chunk's memory as soon as the next chunk is requested.
 *
 * @throws ContainerError "no-path" or "copy-failed".
 */
export async function unpackToContainer(
  archive: AsyncIterable<Uint8Array>,
  to: ContainerPath & { readonly rename?: boolean },
): Promise<void> {
  const { stdin, done } = await startArchiver(to, "unpack", to.rename && "rename");
  // If the input fails, the program reports an incomplete archive.
  writeAll(archive, stdin).catch(() => stdin.destroy());
  await done;
}

async function writeAll(chunks: AsyncIterable<Uint8Array>, to: Writable): Promise<void> {
  for await (const chunk of chunks) await writeChunk(to, chunk);
  to.end();
}

async function startArchiver(
  { pid, path, signal }: ContainerPath,
  action: "pack" | "unpack",
  option: string | false | undefined,
  output: number | "ignore" = "ignore",
): Promise<{ stdin: Writable; done: Promise<void> }> {
  const script = join(dirname(await helperScript()), "archive.pl");
  const numbers = ARCHITECTURES[process.arch]?.own.calls;
  const calls = CALLS.map((name) => `${name}=${numbers?.get(name)}`).join(",");
  const args = [script, calls, String(pid), action, path.replace(/^\/?/, "/"), option || ""];
  const child = spawn(defaultPerl(), args, {
    stdio: ["pipe", output, "pipe"],
    env: { LC_ALL: "C" },
    detached: true,
    signal,
  }) as ChildProcessByStdio<Writable, null, Readable>;
  child.stdin.on("error", () => undefined);
  let message = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    message = (message + text).slice(0, MESSAGE_MAX);
  });
  const done = once(child, "close").then(([status, killedBy]) => {
    if (status === 0) return;
    const reason = message.trim() || `the copy ended with ${killedBy ?? `status ${status}`}`;
    throw new ContainerError(status === NO_PATH ? "no-path" : "copy-failed", reason);
  });
  done.catch(() => undefined);
  return { stdin: child.stdin, done };
}
