import { createHash } from "node:crypto";
import { KvError } from "../api/errors.js";
import { damaged } from "../bbolt/format.js";
import { PageSource } from "../bbolt/page-source.js";

const HASH_BYTES = 32;
/** Pages end at multiples of it, whatever their size: what is over is the hash. */
const SECTOR_BYTES = 512;
const READ_BYTES = 262_144;

/** A snapshot's file, and the SHA-256 at its end that was found right; null where there is none. */
export interface CheckedFile {
  readonly source: PageSource;
  readonly digest: Buffer | null;
}

/**
 * Opens a snapshot's file and checks its SHA-256. Throws KvError `corrupt` where that is wrong, or
 * missing unless `skipHashCheck`.
 */
export async function openChecked(path: string, skipHashCheck: boolean): Promise<CheckedFile> {
  const source = await PageSource.open(path);
  try {
    return { source, digest: await checkDigest(source, skipHashCheck) };
  } catch (error) {
    await source[Symbol.asyncDispose]();
    throw error;
  }
}

async function checkDigest(source: PageSource, skipHashCheck: boolean): Promise<Buffer | null> {
  const { path, size } = source;
  if (size % SECTOR_BYTES !== HASH_BYTES) {
    if (skipHashCheck) return null;
    throw new KvError(
      "corrupt",
      `${path}: no SHA-256 at the end of the file; it is truncated, or it is a copied database (for a copy, skip the hash check)`,
    );
  }
  const end = size - HASH_BYTES;
  const given = await source.read(end, HASH_BYTES);
  if (skipHashCheck) return Buffer.from(given);
  const hash = createHash("sha256");
  for (let at = 0; at < end; at += READ_BYTES) {
    hash.update(await source.read(at, Math.min(READ_BYTES, end - at)));
  }
  const digest = hash.digest();
  if (digest.equals(given)) return digest;
  throw damaged(
    path,
    end,
    `expected sha256 ${given.toString("hex")}, got ${digest.toString("hex")}`,
  );
}
