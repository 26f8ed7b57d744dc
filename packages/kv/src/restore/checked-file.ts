import { createHash } from "node:crypto";
import { KvError } from "@flotilla/kv-client";
import { damaged } from "../bbolt/format.js";
import { PageSource } from "../bbolt/page-source.js";

const HASH_BYTES = 32;
/** Every page size is a multiple of this, so the remainder of the file size is the hash. */
const SECTOR_BYTES = 512;
const READ_BYTES = 262_144;

/** An open snapshot file and its trailing SHA-256, which is null if the file has none. */
export interface CheckedFile {
  readonly source: PageSource;
  readonly digest: Buffer | null;
}

/**
 * Opens a snapshot file and verifies its SHA-256, unless `skipHashCheck` is set. Throws KvError
 * `corrupt` if the hash is wrong or missing.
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
