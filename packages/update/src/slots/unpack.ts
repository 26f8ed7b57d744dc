import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { UpdateError } from "../errors.js";

const STDERR_BYTES_MAX = 300;

/** Extracts a .tar.gz without its top directory, and flushes the file system. */
export async function unpack(
  archive: AsyncIterable<Uint8Array>,
  directory: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const args = ["-xzf", "-", "-C", directory, "--strip-components=1", "--no-same-owner"];
  const tar = spawn("tar", args, { stdio: ["pipe", "ignore", "pipe"], signal });
  let stderr = "";
  tar.stderr.on("data", (chunk) => {
    stderr = (stderr + String(chunk)).slice(0, STDERR_BYTES_MAX);
  });
  const [fed, closed] = await Promise.allSettled([
    pipeline(archive, tar.stdin),
    once(tar, "close"),
  ]);
  if (fed.status === "rejected" && UpdateError.is(fed.reason)) throw fed.reason;
  if (closed.status === "rejected") throw closed.reason;
  if (tar.exitCode !== 0) throw new Error(stderr.trim().split("\n")[0] || "tar was killed");
  // The payload is verified only if all of it was read.
  if (fed.status === "rejected") throw fed.reason;
  await promisify(execFile)("sync", ["-f", directory], { signal });
}
