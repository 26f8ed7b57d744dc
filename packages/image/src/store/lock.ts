import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { ImageError } from "../errors.js";
import { toBytes } from "../system/bytes.js";
import { errorCode } from "../system/failures.js";
import { runSyscalls } from "../system/syscalls.js";

/** The previous owner may still be exiting. */
const WAIT_SECONDS = 2;

/** Locks a store. The lock ends when the returned file is closed or the process dies. */
export async function lockDirectory(directory: string): Promise<FileHandle> {
  const path = join(directory, "lock");
  const file = await open(path, "a", 0o600);
  try {
    await runSyscalls([["flock", toBytes(path), WAIT_SECONDS]], file.fd);
    return file;
  } catch (error) {
    await file.close();
    if (errorCode(error) !== "EAGAIN") throw error;
    throw new ImageError("in-use", "it is already open", {
      hint: "close the other user of the store, or choose another directory",
    });
  }
}
