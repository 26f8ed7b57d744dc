/**
 * A cluster's own keys, as a file. It takes the place of a snapshot if the store is an external etcd: a
 * snapshot needs etcd's root user, and has the keys of all other users.
 *
 * The file is one JSON object. It maps each key, as Latin-1, to its value in Base64. It has no keys with
 * a lease, because their daemons write them again.
 */
import { readFile } from "node:fs/promises";
import { replaceFile } from "@flotilla/internal/node";
import { type KeyValue, type KeyValuePair, prefixEnd } from "@flotilla/kv";
import * as v from "valibot";
import type { RegistryKeys } from "./keys.js";

/** The keys of one request. A record may have a megabyte. */
const PAGE_KEYS = 32;
const FileSchema = v.record(v.string(), v.pipe(v.string(), v.base64()));

/** Values by key, in the order of their last changes. */
export type ClusterExport = ReadonlyMap<string, Buffer>;

/** Saves the keys as of one revision. The file has mode 0600, and appears only once it is complete and synced. */
export async function saveExport(
  store: KeyValue,
  keys: RegistryKeys,
  file: string,
  signal: AbortSignal,
): Promise<void> {
  const pairs = await Array.fromAsync(ownKeys(store, keys, signal));
  const entries = pairs
    .sort((a, b) => a.modRevision - b.modRevision)
    .map(({ key, value }) => [nameOf(key), Buffer.from(value).toString("base64")]);
  await replaceFile(file, JSON.stringify(Object.fromEntries(entries), null, 1));
}

/** Reads a file of {@link saveExport}. Rejects if it is incomplete, or is another kind of file. */
export async function readExport(file: string): Promise<ClusterExport> {
  const entries = Object.entries(v.parse(FileSchema, JSON.parse(await readFile(file, "utf8"))));
  return new Map(entries.map(([name, value]) => [name, Buffer.from(value, "base64")]));
}

/**
 * Makes the cluster's keys equal to an export. It is not atomic, but can be repeated.
 *
 * A key with the saved value is not written, because records refer to the revisions of others. A new
 * revision of a job's desired state would run the job again, for example.
 */
export async function restoreExport(
  store: KeyValue,
  keys: RegistryKeys,
  saved: ClusterExport,
): Promise<void> {
  const missing = new Map(saved);
  for (const { key, value } of await Array.fromAsync(ownKeys(store, keys))) {
    const wanted = saved.get(nameOf(key));
    if (wanted === undefined) await store.delete(key);
    else if (wanted.equals(value)) missing.delete(nameOf(key));
  }
  for (const [name, value] of missing) await store.put(Buffer.from(name, "latin1"), value);
}

/** Returns the name of a key in an export. */
export function nameOf(key: Uint8Array | string): string {
  return Buffer.from(key).toString("latin1");
}

async function* ownKeys(
  store: KeyValue,
  keys: RegistryKeys,
  signal?: AbortSignal,
): AsyncGenerator<KeyValuePair> {
  // The first request reads the newest revision, and all others read that one.
  let revision = 0;
  for (const prefix of [keys.prefix, keys.privatePrefix]) {
    let from: Uint8Array = Buffer.from(prefix);
    const options = { rangeEnd: prefixEnd(from), limit: PAGE_KEYS, ...(signal && { signal }) };
    for (;;) {
      const page = await store.range(from, { ...options, revision });
      revision ||= page.revision;
      yield* page.kvs.filter(({ lease }) => lease === 0n);
      if (!page.more) break;
      from = Buffer.concat([page.kvs.at(-1)!.key, Buffer.of(0)]);
    }
  }
}
