import { createWriteStream, rmSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { addAbortSignal, type Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { CliError } from "../errors.js";
import type { TransferProgress } from "../output/transfer-progress.js";
import { isStandardOutput, printChunks } from "../standard-streams.js";
import { interruptibly } from "./on-interrupt.js";
import { keptAccess, replaceablePath } from "./replaceable-path.js";

/** Opens an archive. `hint` is the advice if the path is a directory. */
export async function openArchive(
  path: string,
  hint: string,
): Promise<{ handle: FileHandle; size?: number }> {
  const handle = await open(path).catch((error: unknown) => {
    throw new CliError(`cannot read the archive: ${messageOf(error)}`, { cause: error });
  });
  const stats = await handle.stat();
  if (!stats.isDirectory()) return { handle, ...(stats.isFile() && { size: stats.size }) };
  await handle.close();
  throw new CliError(`${path} is a directory`, { hint });
}

/**
 * Writes a response to a file, which appears only once it is complete, or to standard output.
 * A symbolic link stays, and its target keeps its mode and owner where possible.
 */
export async function writeArchive(
  response: Readable,
  progress: TransferProgress,
  file: string,
  mode = 0o666,
): Promise<void> {
  const archive = progress.count("saving", response);
  const fail = (error: unknown): never => {
    response.destroy();
    throw new CliError(`cannot save the archive: ${messageOf(error)}`, { cause: error });
  };
  if (isStandardOutput(file)) return await printChunks(archive).catch(fail);

  const path = await replaceablePath(file).catch(fail);
  if (path === undefined) {
    return await pipeline(archive, createWriteStream(file, { mode })).catch(fail);
  }

  const access = path === file ? undefined : await keptAccess(path).catch(fail);
  const temporary = `${path}.${process.pid}.partial`;
  await interruptibly((signal) => {
    addAbortSignal(signal, response);
    // `replaceFile` removes it too, but the process may end before a slow disk lets it.
    signal.addEventListener("abort", () => rmSync(temporary, { force: true }));
    return replaceFile(path, archive, { ...(access ?? { mode }), temporary }).catch(fail);
  });
}
