import { spawn } from "node:child_process";
import { once } from "node:events";
import { type FileHandle, open } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { ContainerError } from "../errors.js";

/** The socket's name in the runtime's directory, where a helper waits for another daemon. */
const SOCKET = "helper";

const STDERR_BYTES_MAX = 8192;

/** How a helper is started. */
export interface HelperOptions {
  /** Directories to hold locked while the helper lives. */
  readonly locks: readonly string[];
  readonly graceMs: number;
  readonly lockWaitMs: number;
  readonly perl: string;
  readonly script: string;
  /** After this daemon exits, wait `ms` for another one at a socket in `directory`. */
  readonly adopt?: { readonly ms: number; readonly directory: string };
}

/** A connection to a helper: its two streams and its end. */
export interface HelperLink {
  /** 0 until the helper has reported it. */
  readonly pid: number;
  readonly input: Writable;
  readonly output: Readable;
  /** Resolves with the reason when the connection has closed. */
  readonly ended: Promise<string>;
  kill(): void;
}

/** Spawns a helper as a child process. Throws "resources" if file descriptors are exhausted. */
export function spawnHelper(options: HelperOptions): HelperLink {
  const { adopt } = options;
  const child = spawn(
    options.perl,
    [
      options.script,
      ...options.locks.map((lock) => `lock=${lock}`),
      `lock-wait-ms=${options.lockWaitMs}`,
      `grace-ms=${options.graceMs}`,
      ...(adopt === undefined ? [] : [`adopt-ms=${adopt.ms}`, `socket=${adopt.directory}`]),
    ],
    // A new session keeps ^C at the daemon's terminal from reaching it, and a clean environment
    // keeps out PERL5OPT and similar variables. Symbols are bound once, not in each child.
    {
      stdio: ["pipe", "pipe", "pipe"],
      detached: true,
      env: { LC_ALL: "C", LD_BIND_NOW: "1" },
      cwd: "/",
    },
  );
  let stderr = "";
  const ended = new Promise<string>((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("close", (code, signal) => {
      const reason = `the helper exited with ${signal ?? code}`;
      const detail = stderr.trim();
      resolve(detail ? `${reason}: ${detail}` : reason);
    });
  });
  // Despite the types, a child has no streams if file descriptors were exhausted.
  if (!(child as Partial<typeof child>).stderr) {
    const message = `${options.perl} cannot be started: there are no file descriptors left`;
    throw new ContainerError("resources", message);
  }
  child.stderr.on("data", (chunk: Buffer) => {
    stderr = (stderr + chunk.toString()).slice(-STDERR_BYTES_MAX);
  });
  return {
    pid: child.pid ?? 0,
    input: child.stdin,
    output: child.stdout,
    ended,
    kill: () => void child.kill("SIGKILL"),
  };
}

/** Connects to a helper that an earlier daemon left in `directory`; undefined where there is none. */
export async function connectHelper(directory: string): Promise<HelperLink | undefined> {
  const folder = await open(directory, "r");
  try {
    return await connectIn(folder);
  } finally {
    await folder.close();
  }
}

async function connectIn(folder: FileHandle): Promise<HelperLink | undefined> {
  // A socket path is limited to 107 bytes, and the directory's path may be longer.
  const socket = connect(join("/proc/self/fd", String(folder.fd), SOCKET));
  try {
    await once(socket, "connect");
  } catch {
    socket.destroy();
    return undefined;
  }
  const ended = new Promise<string>((resolve) => {
    socket.on("error", (error) => resolve(error.message));
    socket.once("close", () => resolve("the helper exited"));
  });
  return { pid: 0, input: socket, output: socket, ended, kill: () => void socket.destroy() };
}
