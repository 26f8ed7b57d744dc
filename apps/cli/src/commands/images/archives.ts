import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { showImages } from "../../images/image-names.js";
import { openArchive, writeArchive } from "../../local-process/archive-files.js";
import { TransferProgress } from "../../output/transfer-progress.js";
import { standardInput } from "../../standard-streams.js";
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
  const source = file?.handle.createReadStream({ highWaterMark: CHUNK_BYTES }) ?? standardInput();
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
