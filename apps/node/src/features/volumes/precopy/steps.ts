// The work of a precopy that grows with the number of files. Each character of a path stands for one byte.
import { createReadStream, readFileSync, rmSync, writeFileSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import {
  bytesOf,
  isDirectory,
  isSettled,
  type Listing,
  parseListing,
  rawPath,
  run,
  scan,
} from "@flotilla/internal/tree-copy";
import { packCommand, packRestCommand } from "../archive.js";
import { digestArchive, digestMembers } from "../digest/digest-archive.js";
import { startProgram, streamProgram } from "../run-program.js";
import { keptFiles } from "./kept-files.js";
import { KEPT_FILE, type StepName } from "./protocol.js";

/** The arguments and the input of a step. */
export interface StepCall {
  /** The original on the source, and the new copy on the target. */
  readonly directory: string;
  /** The target's directory for its notes. */
  readonly work: string;
  readonly input: AsyncIterable<Uint8Array>;
}

/** Returns its output, if it has any. */
type Step = (call: StepCall) => AsyncIterable<string> | Promise<string | undefined>;

const MATCHED_FILE = "matched";
const PRESENT_FILE = "present";
/** The daemon ends a step by killing this process, after which tar fails to write. */
const NEVER = new AbortController().signal;

/** The steps, in their order. The source and the target take turns. */
export const STEPS: Readonly<Record<StepName, Step>> = {
  fingerprint,
  match,
  list,
  prune,
  digest,
  check,
};

/** Lists the source's files that are at rest, with `DIGEST VERSION` as their version. */
async function* fingerprint({ directory }: StepCall): AsyncGenerator<string> {
  const syncedAt = Date.now();
  await run(["sync", "--file-system", "--", directory]);
  // The scan comes first, so a write during the hashing gives its file another version.
  const listing = await scan(await realpath(directory), [], true);
  for await (const [path, digest] of digestsIn(directory)) {
    const version = listing.get(path);
    if (version !== undefined && isSettled(version, syncedAt)) {
      yield formatEntry(path, `${digest} ${version}`);
    }
  }
}

/** Reads the fingerprints, and notes the version of each file that the target has a true copy of. */
async function match({ directory, work, input }: StepCall): Promise<undefined> {
  const received = buffer(input);
  const digests = new Map<string, string>();
  for await (const [path, digest] of digestsIn(directory)) digests.set(path, digest);

  const matched = new Map<string, string>();
  for (const [path, fingerprint] of parseListing(await received)) {
    const prefix = `${digests.get(path)} `;
    if (fingerprint.startsWith(prefix)) matched.set(path, fingerprint.slice(prefix.length));
  }
  writeFileSync(join(work, MATCHED_FILE), bytesOf(formatListing(matched)));
}

/** Lists the stopped original. tar skips sockets. */
async function list({ directory }: StepCall): Promise<string> {
  const listing = await scan(await realpath(directory), [], false);
  for (const [path, version] of listing) {
    if (version.startsWith("s")) listing.delete(path);
  }
  return formatListing(listing);
}

/**
 * Reads that list, and deletes all that the target does not keep. That includes every symbolic link, so
 * the second archive cannot write through one.
 */
async function prune({ directory, work, input }: StepCall): Promise<undefined> {
  const received = await buffer(input);
  writeFileSync(join(work, PRESENT_FILE), received);
  const present = parseListing(received);
  const kept = keptFiles(parseListing(readFileSync(join(work, MATCHED_FILE))), present);

  // The entries of a directory are deleted before it.
  const own = [...(await scan(directory, [], false))].reverse();
  for (const [path, version] of own) {
    const stays = isDirectory(version)
      ? path === "" || isDirectory(present.get(path))
      : version.startsWith("f") && kept.has(path);
    if (!stays) rmSync(bytesOf(`${rawPath(directory)}/${path}`), { recursive: true });
  }

  const lines = [...kept].map((path) => `./${path}\n`);
  writeFileSync(join(work, KEPT_FILE), bytesOf(lines.join("")));
}

/** Reads the names of the kept files, and hashes everything else. */
function digest({ directory, input }: StepCall): Promise<string> {
  const archive = streamProgram(packRestCommand(directory), input, NEVER);
  return digestArchive(archive as AsyncIterable<Buffer>);
}

/**
 * Reads a second list of the original. Throws unless that is unchanged, and the target has exactly its
 * paths. Returns the target's {@link digest}.
 */
async function check({ directory, work, input }: StepCall): Promise<string> {
  const present = parseListing(await buffer(input));
  const pruned = parseListing(readFileSync(join(work, PRESENT_FILE)));
  // A program of the machine may write to a path in place, and no digest covers the kept files.
  if (!isDeepStrictEqual(present, pruned))
    throw new Error("the original has changed since the stop");

  const own = await scan(directory, [], false);
  const isComplete =
    own.size === present.size && [...own.keys()].every((path) => present.has(path));
  if (!isComplete) throw new Error("the copy has other files than the original");
  return await digest({ directory, work, input: createReadStream(join(work, KEPT_FILE)) });
}

/** Hashes each entry with its metadata. The files may change meanwhile. */
async function* digestsIn(directory: string): AsyncGenerator<[path: string, digest: string]> {
  const tar = startProgram(packCommand(directory), NEVER, [0, 1]);
  for await (const [name, digest] of digestMembers(tar.stdout)) {
    yield [name.slice("./".length), digest];
  }
  await tar.done;
}

/** Writes the form that `parseListing` reads. */
function formatListing(listing: Listing): string {
  return [...listing].map(([path, version]) => formatEntry(path, version)).join("");
}

function formatEntry(path: string, version: string): string {
  return `${version}\0${path}\0`;
}
