import { once } from "node:events";
import { constants, open, stat } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ImageError } from "../errors.js";
import { toBytes } from "../system/bytes.js";
import { errorCode } from "../system/failures.js";
import { hasHelper, runSyscalls } from "../system/syscalls.js";

/** The previous owner may still be exiting. */
const WAIT_SECONDS = 2;
const RETRY_MS = 50;
/** Takes a `flock` while opening, on macOS and the BSDs. Node.js has no constant for this flag. */
const O_EXLOCK = 0x20;

/** A held lock. It ends when it is closed or the process dies. */
export interface Lock {
  close(): Promise<void>;
}

/** Locks a store, with the strongest lock that this machine offers. */
export async function lockDirectory(directory: string): Promise<Lock> {
  const path = join(directory, "lock");
  try {
    if (hasHelper()) return await lockWithHelper(path);
    if (process.platform === "linux") return await retried(() => lockName("\0", directory));
    if (process.platform === "win32")
      return await retried(() => lockName("\\\\.\\pipe\\", directory));
    const flags = constants.O_CREAT | constants.O_WRONLY | constants.O_NONBLOCK | O_EXLOCK;
    return await retried(() => open(path, flags, 0o600));
  } catch (error) {
    if (!isTaken(error)) throw error;
    throw new ImageError("in-use", "it is already open", {
      hint: "close the other user of the store, or choose another directory",
    });
  }
}

async function lockWithHelper(path: string): Promise<Lock> {
  const file = await open(path, "a", 0o600);
  try {
    await runSyscalls([["flock", toBytes(path), WAIT_SECONDS]], file.fd);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Listens on an abstract socket or a named pipe, whose name the kernel gives to only one process. */
async function lockName(prefix: string, directory: string): Promise<Lock> {
  const { dev, ino } = await stat(directory, { bigint: true });
  const server = createServer((socket) => socket.destroy()).unref();
  // Without `exclusive`, the workers of node:cluster would share the listener.
  server.listen({ path: `${prefix}flotilla-images-${dev}-${ino}`, exclusive: true });
  await once(server, "listening");
  return { close: () => new Promise((resolve) => server.close(() => resolve())) };
}

async function retried(take: () => Promise<Lock>): Promise<Lock> {
  const deadline = performance.now() + WAIT_SECONDS * 1_000;
  for (;;) {
    try {
      return await take();
    } catch (error) {
      if (!isTaken(error) || performance.now() > deadline) throw error;
      await sleep(RETRY_MS);
    }
  }
}

function isTaken(error: unknown): boolean {
  return errorCode(error) === "EAGAIN" || errorCode(error) === "EADDRINUSE";
}
