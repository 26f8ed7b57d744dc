import { createWriteStream } from "node:fs";
import { type FileHandle, lstat, open } from "node:fs/promises";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { showImages } from "../../images/shared.js";
import { TransferProgress } from "../../output/transfer-progress.js";
import { type AciOptions, aciRequest } from "./aci.js";

const CHUNK_BYTES = 256 * 1024;
const LAYOUT_HINT = "for an OCI layout, run: tar -C DIRECTORY -c . | flotilla image load";

/** `flotilla image load`. */
export async function loadImages(
  context: Context,
  path: string | undefined,
  options: AciOptions & { readonly input?: string; readonly quiet?: boolean },
): Promise<void> {
  const { input = path ?? "-", quiet = false } = options;
  if (path !== undefined && options.input !== undefined) {
    throw new CliError("give either a file or -i, not both", { exitCode: 2 });
  }
  if (input === "-" && process.stdin.isTTY) {
    const hint = "give -i FILE, or pipe the archive in";
    throw new CliError("no archive to load", { hint, exitCode: 2 });
  }
  const file = input === "-" ? undefined : await openArchive(input, LAYOUT_HINT);
  const source = file?.handle.createReadStream({ highWaterMark: CHUNK_BYTES }) ?? process.stdin;
  try {
    using progress = new TransferProgress(process.stderr, { quiet });
    const archive = progress.count("sending", source, file?.size);
    const aci = await aciRequest(input, options);
    const images = await (aci === undefined
      ? context.api.images.load(archive, progress)
      : context.api.images.loadAci(aci, archive, progress));
    await showImages(context, "Loaded", images);
  } finally {
    source.destroy();
  }
}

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

/** `flotilla image save`. A file appears only once it is complete. */
export async function saveImages(
  { api }: Context,
  names: readonly string[],
  options: { readonly file?: string; readonly format?: string; readonly quiet?: boolean },
): Promise<void> {
  const { file = "-", format = file.endsWith(".aci") ? "aci" : "oci", quiet = false } = options;
  if (format === "aci" && names.length > 1) {
    throw new CliError("an ACI holds one image", { hint: "save each on its own", exitCode: 2 });
  }
  if (file === "-" && process.stdout.isTTY) {
    const hint = "give -o FILE, or redirect standard output";
    throw new CliError("cannot write an archive to a terminal", { hint, exitCode: 2 });
  }
  using progress = new TransferProgress(process.stderr, { quiet });
  const response = format === "aci" ? api.images.saveAci(names[0] ?? "") : api.images.save(names);
  await writeArchive(await response, progress, file);
}

/** Writes a response to a file, which appears only once it is complete, or to standard output for `-`. */
export async function writeArchive(
  response: Readable,
  progress: TransferProgress,
  file: string,
  mode = 0o666,
): Promise<void> {
  const archive = progress.count("saving", response);
  // Renaming over a device, FIFO or symbolic link would replace it.
  const isSpecial = file === "-" || (await lstat(file).catch(() => undefined))?.isFile() === false;
  try {
    if (file === "-") await pipeline(archive, process.stdout, { end: false });
    else if (isSpecial) await pipeline(archive, createWriteStream(file, { mode }));
    else await replaceFile(file, archive, { mode, temporary: `${file}.${process.pid}.partial` });
  } catch (error) {
    response.destroy();
    throw new CliError(`cannot save the archive: ${messageOf(error)}`, { cause: error });
  }
}
