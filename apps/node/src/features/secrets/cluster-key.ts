import { createHmac, randomBytes } from "node:crypto";
import { link, readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import { NodeError } from "../../errors.js";
import { decrypt, encrypt } from "./cipher.js";

/** The key that encrypts a cluster's secrets. Only managers have it, and it never enters the store. */
export interface ClusterKey {
  /** 16 hex digits that identify the key and reveal nothing about it. */
  readonly id: string;
  readonly bytes: Uint8Array;
}

/** A sealed value starts with this format number and the 8 bytes of the key's ID. */
const FORMAT = 1;
const HEADER_BYTES = 9;

/** Makes a key from 32 bytes, random by default. */
export function newClusterKey(bytes: Uint8Array = randomBytes(32)): ClusterKey {
  const id = createHmac("sha256", bytes).update("flotilla key id").digest("hex").slice(0, 16);
  return { id, bytes };
}

/** The text of a key file. */
export function formatClusterKey({ id, bytes }: ClusterKey): string {
  return `flotilla-key-v1:${id}:${Buffer.from(bytes).toString("base64url")}\n`;
}

/** Parses a key file. Returns undefined if it is not one, or if the key does not match its ID. */
export function parseClusterKey(text: string): ClusterKey | undefined {
  return parseClusterKeys(text)?.[0];
}

/** Parses an export, which has the cluster key and then the retired ones, one a line. */
export function parseClusterKeys(text: string): [ClusterKey, ...ClusterKey[]] | undefined {
  const keys: ClusterKey[] = [];
  for (const line of text.split("\n").map((each) => each.trim())) {
    if (line === "" || line.startsWith("#")) continue;
    const [, id, encoded = ""] = /^flotilla-key-v1:([0-9a-f]{16}):([\w-]{43})$/.exec(line) ?? [];
    const key = newClusterKey(Buffer.from(encoded, "base64url"));
    if (key.id !== id) return undefined;
    keys.push(key);
  }
  const [first, ...rest] = keys;
  return first && [first, ...rest];
}

/** The key file of a data directory. */
export function clusterKeyPath(dataDirectory: string): string {
  return join(dataDirectory, "secrets.key");
}

/** Returns undefined if the file does not exist. Throws NodeError if it holds no key. */
export async function readClusterKeys(
  file: string,
): Promise<[ClusterKey, ...ClusterKey[]] | undefined> {
  const text = await readFile(file, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (text === undefined) return undefined;
  const keys = parseClusterKeys(text);
  if (keys !== undefined) return keys;
  throw new NodeError("bad-request", `${file} is not a cluster key, or is damaged`, {
    hint: "use the output of `flotilla secret key export`, or a manager's secrets.key",
  });
}

/**
 * Writes and syncs a key file. A different key in its place is kept as `FILE.ID`, because an older
 * backup may need it.
 */
export async function writeClusterKey(file: string, key: ClusterKey): Promise<void> {
  const [old] = (await readClusterKeys(file).catch(() => undefined)) ?? [];
  if (old !== undefined && old.id !== key.id) {
    await link(file, `${file}.${old.id}`).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
  }
  await replaceFile(file, formatClusterKey(key));
}

/** Encrypts a value with AES-256-GCM. It can be unsealed only under the same label. */
export function seal(key: ClusterKey, label: string, value: Uint8Array): Buffer {
  const header = [Buffer.of(FORMAT), Buffer.from(key.id, "hex")];
  return Buffer.concat([...header, encrypt(key.bytes, label, value)]);
}

/** Returns the ID of the key that encrypted a value, or undefined if it has no such header. */
export function keyIdOf(sealed: Uint8Array): string | undefined {
  if (sealed[0] !== FORMAT) return undefined;
  return Buffer.from(sealed.subarray(1, HEADER_BYTES)).toString("hex");
}

/** Decrypts the result of {@link seal}. Throws NodeError if the key, the label or the data is wrong. */
export function unseal(key: ClusterKey, label: string, sealed: Uint8Array): Buffer {
  const id = keyIdOf(sealed);
  if (id !== undefined && id !== key.id) {
    const message = `cannot decrypt ${label}: it was encrypted with key ${id}, not ${key.id}`;
    throw new NodeError("bad-request", message, { hint: "set the value again" });
  }
  const value =
    sealed[0] === FORMAT ? decrypt(key.bytes, label, sealed.subarray(HEADER_BYTES)) : undefined;
  if (value !== undefined) return value;
  throw new NodeError("bad-request", `cannot decrypt ${label}: the stored value is damaged`, {
    hint: "set the value again",
  });
}
