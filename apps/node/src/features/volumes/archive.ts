import { pipeline } from "node:stream/promises";
import { TAR_METADATA } from "@flotilla/internal/tree-copy";
import { NodeError } from "../../errors.js";
import { ownProgram, runProgram, startProgram } from "./run-program.js";

/** A tar archive ends with two blocks of zeros. */
const END_BYTES = 1_024;

/** Returns the command that writes a directory as a POSIX tar archive, in a fixed order. */
export function packCommand(directory: string, dereference = false): string[] {
  const format = ["--format=posix", "--sort=name", "--blocking-factor=128", ...TAR_METADATA];
  if (dereference) format.push("--dereference");
  return ["tar", "--create", "--file=-", ...format, `--directory=${directory}`, "."];
}

/** Like {@link packCommand}, but without the files that its input names, one `./PATH` on each line. */
export function packRestCommand(directory: string): string[] {
  const exclusions = ["--anchored", "--no-wildcards", "--exclude-from=-"];
  // These options apply only to the operands after them.
  return packCommand(directory).toSpliced(-1, 0, ...exclusions);
}

/**
 * Streams a directory as a tar archive, and throws at the end if it is incomplete. With `isLive`, files
 * may change while they are read.
 */
export async function* pack(
  directory: string,
  signal: AbortSignal,
  isLive = false,
  dereference = false,
): AsyncGenerator<Uint8Array> {
  const command = [...packCommand(directory, dereference), "--sparse"];
  const tar = startProgram(command, signal, isLive ? [0, 1] : [0]);
  tar.stdin.end();
  yield* tar.stdout;
  await tar.done;
}

/** Extracts a tar archive into a directory without symbolic links, and syncs it. Rejects if the archive is truncated. */
export async function unpack(
  archive: AsyncIterable<Uint8Array>,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  let tail = Buffer.alloc(0);
  let size = 0;
  async function* watched(): AsyncGenerator<Uint8Array> {
    for await (const chunk of archive) {
      size += chunk.length;
      tail = Buffer.concat([tail, chunk.subarray(-END_BYTES)]).subarray(-END_BYTES);
      yield chunk;
    }
  }
  const options = [
    "--same-permissions",
    "--delay-directory-restore",
    "--ignore-zeros",
    ...TAR_METADATA,
  ];
  const command = ["tar", "--extract", "--file=-", ...options, `--directory=${directory}`];
  const tar = startProgram(command, signal);
  tar.stdout.resume();
  const fed = pipeline(watched(), tar.stdin, { signal });
  const [input, result] = await Promise.allSettled([fed, tar.done]);
  // If tar gave up, its own message says more than the broken pipe.
  const code = input.status === "rejected" ? String(input.reason?.code) : "";
  if (input.status === "rejected" && !/EPIPE|PREMATURE|DESTROYED/.test(code)) throw input.reason;
  if (result.status === "rejected") throw result.reason;
  if (input.status === "rejected") throw input.reason;
  // tar itself accepts an archive that stops between two members.
  if (size % 512 !== 0 || tail.length < END_BYTES || tail.some((byte) => byte !== 0)) {
    throw new NodeError("bad-request", "the archive is incomplete: its end marker is missing");
  }
  await runProgram(["sync", "--file-system", directory], signal);
}

/** Hashes the contents and metadata of a directory, in another process. */
export function digestOf(
  directory: string,
  signal: AbortSignal,
  dereference = false,
): Promise<string> {
  return runProgram([...ownProgram("volume-digest"), directory, String(dereference)], signal);
}
