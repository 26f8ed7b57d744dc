import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import type { BackupQuery, RestoreQuery } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { openArchive, writeArchive } from "../../local-process/archive-files.js";
import { TransferProgress } from "../../output/transfer-progress.js";
import { isStandardOutput, standardInput } from "../../standard-streams.js";
import { unlinkedText } from "./unlinked.js";

interface Quiet {
  readonly quiet?: boolean;
}

const CHUNK_BYTES = 256 * 1024;
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

/** `flotilla volume backup`. The file appears only once it is complete, and only its owner may read it. */
export async function backUp(
  { api, output }: Context,
  name: string,
  file: string,
  { quiet = false, live = false, machine }: BackupQuery & Quiet,
): Promise<void> {
  const isPrinted = isStandardOutput(file);
  if (isPrinted && process.stdout.isTTY) {
    const hint = "give a file, or redirect standard output";
    throw new CliError("cannot write an archive to a terminal", { hint, exitCode: 2 });
  }
  {
    using progress = new TransferProgress(process.stderr, { quiet });
    const response = await api.volumes.backup(name, { live, ...(machine && { machine }) });
    await writeArchive(response, progress, file, 0o600);
  }
  if (!isPrinted) await output.show({ name, file }, () => `Saved volume ${name} to ${file}\n`);
}

/** `flotilla volume restore`. */
export async function restore(
  { api, output }: Context,
  name: string,
  path: string,
  { quiet = false, replace = false, machine }: RestoreQuery & Quiet,
): Promise<void> {
  if (path === "-" && process.stdin.isTTY) {
    const hint = "give a file, or pipe the archive in";
    throw new CliError("no archive to restore", { hint, exitCode: 2 });
  }
  const hint = `run: tar -C DIRECTORY -c . | flotilla volume restore ${name} -`;
  const file = path === "-" ? undefined : await openArchive(path, hint);
  const source = file?.handle.createReadStream({ highWaterMark: CHUNK_BYTES }) ?? standardInput();
  let damage: Error | undefined;
  try {
    using progress = new TransferProgress(process.stderr, { quiet });
    const archive = decompressed(progress.count("sending", source, file?.size), (error) => {
      damage = error;
    });
    const before = replace ? await api.volumes.list() : [];
    const result = await api.volumes.restore(name, archive, {
      replace,
      ...(machine && { machine }),
    });
    await output.show(
      result,
      ({ machineName }) =>
        `Restored volume ${name} on ${machineName}\n${unlinkedText(before, [name])}`,
    );
  } catch (error) {
    // The client reports any upload that fails as a lost connection.
    if (damage === undefined) throw error;
    throw new CliError(`cannot restore volume ${name}: the archive is damaged: ${damage.message}`, {
      hint: "nothing was changed; use a complete archive",
    });
  } finally {
    source.destroy();
  }
}

/** `onDamage` gets the error if the input is gzip data that is truncated or corrupt. */
async function* decompressed(
  source: AsyncIterable<Uint8Array>,
  onDamage: (error: Error) => void,
): AsyncGenerator<Uint8Array> {
  const chunks = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < GZIP_MAGIC.length) {
    const next = await chunks.next();
    if (next.done) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  if (!head.subarray(0, GZIP_MAGIC.length).equals(GZIP_MAGIC)) return yield* whole();
  try {
    // A failure of the pipeline reaches the reader through its last stream.
    yield* pipeline(Readable.from(whole()), createGunzip(), () => undefined);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code?.startsWith("Z_")) onDamage(error as Error);
    throw error;
  }
}
