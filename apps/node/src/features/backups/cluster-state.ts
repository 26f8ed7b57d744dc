import { createCipheriv, createDecipheriv, randomBytes, scrypt } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { appendFile, open, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { NodeError } from "../../errors.js";
import type { Item, Omitted } from "./items.js";

/** What a restore needs besides the store. */
export interface Manifest {
  readonly format: number;
  readonly keyPrefix: string;
  /** The text of the cluster key's file. */
  readonly clusterKey: string;
  /** The digests of the images that no registry has. */
  readonly images: readonly string[];
  /** All data on the machines, also that which is excluded or has another schedule. */
  readonly items: readonly Item[];
  /** The data that units start without. The manifests of early releases lack it. */
  readonly omitted?: readonly Omitted[];
  /** Snapshots that lack files. */
  readonly incomplete: readonly string[];
}

/** The newest format that this version reads. In format 2, an item may leave files to others. */
const MANIFEST_FORMAT = 2;
/** The store's snapshot, in etcd's format. */
export const STORE_FILE = "store.db";
const MANIFEST_FILE = "manifest.json";
const [SALT_BYTES, IV_BYTES, TAG_BYTES] = [16, 12, 16];

/** Returns the oldest format that can describe these items, so that earlier releases restore what they can. */
export function formatFor(items: readonly Item[]): number {
  return items.some(({ excluded, method }) => excluded && method !== "none") ||
    items.some(({ type, name }) => type === "volume" && name.includes("/"))
    ? MANIFEST_FORMAT
    : 1;
}

/** Derives 32 bytes from a password, off the daemon's thread. */
export function deriveKey(password: string, salt: Uint8Array | string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const cost = { N: 2 ** 15, maxmem: 2 ** 26 };
    scrypt(password, salt, 32, cost, (error, key) => (error ? reject(error) : resolve(key)));
  });
}

/**
 * Adds the manifest to a directory that has the store, and encrypts both and the `others`. Every
 * restic key opens the whole repository, so this is what keeps the cluster key from workers.
 */
export async function sealState(
  directory: string,
  manifest: Manifest,
  password: string,
  others: readonly string[],
): Promise<void> {
  await writeFile(join(directory, MANIFEST_FILE), JSON.stringify(manifest), { mode: 0o600 });
  await sealFiles(directory, [MANIFEST_FILE, STORE_FILE, ...others], password);
}

/** Replaces each of these files by an encrypted one, whose name ends in `.enc`. */
export async function sealFiles(
  directory: string,
  names: readonly string[],
  password: string,
): Promise<void> {
  const salt = randomBytes(SALT_BYTES);
  const key = await deriveKey(password, salt);
  for (const name of names) {
    const [plain, sealed] = [join(directory, name), join(directory, `${name}.enc`)];
    const iv = randomBytes(IV_BYTES);
    const cipher = createCipheriv("aes-256-gcm", key, iv);
    await writeFile(sealed, Buffer.concat([salt, iv]));
    await pipeline(createReadStream(plain), cipher, createWriteStream(sealed, { flags: "a" }));
    await appendFile(sealed, cipher.getAuthTag());
    await rm(plain);
  }
}

/** Decrypts files of {@link sealFiles}. */
export async function unsealFiles(
  directory: string,
  names: readonly string[],
  password: string,
): Promise<void> {
  for (const name of names) {
    await decrypt(join(directory, `${name}.enc`), join(directory, name), password);
  }
}

/** Decrypts the files of {@link sealState}, and returns the manifest. */
export async function unsealState(directory: string, password: string): Promise<Manifest> {
  await unsealFiles(directory, [MANIFEST_FILE, STORE_FILE], password);
  const manifest = JSON.parse(await readFile(join(directory, MANIFEST_FILE), "utf8")) as Manifest;
  if (manifest.format <= MANIFEST_FORMAT) return manifest;
  throw new NodeError("failed", "a newer version of Flotilla made this backup", {
    hint: "install that version",
  });
}

async function decrypt(sealed: string, plain: string, password: string): Promise<void> {
  await using file = await open(sealed);
  const { size } = await file.stat();
  const bytesAt = async (position: number, length: number): Promise<Buffer> =>
    (await file.read(Buffer.alloc(length), 0, length, position)).buffer;
  const key = await deriveKey(password, await bytesAt(0, SALT_BYTES));
  const decipher = createDecipheriv("aes-256-gcm", key, await bytesAt(SALT_BYTES, IV_BYTES));
  decipher.setAuthTag(await bytesAt(size - TAG_BYTES, TAG_BYTES));
  const body = createReadStream(sealed, {
    start: SALT_BYTES + IV_BYTES,
    end: size - TAG_BYTES - 1,
  });
  try {
    await pipeline(body, decipher, createWriteStream(plain, { mode: 0o600 }));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).syscall !== undefined) throw cause;
    throw new NodeError("failed", "cannot decrypt the cluster's state with this password", {
      hint: "give the password that flotilla backup configure had when the backup was made",
      cause,
    });
  }
}
