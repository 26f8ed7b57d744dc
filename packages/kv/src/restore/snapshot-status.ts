import { Buffer } from "node:buffer";
import { crc32c } from "node:zlib";
import { BoltReader } from "../bbolt/file-reader.js";
import { PageSource } from "../bbolt/page-source.js";
import { decodeRevision } from "../etcd-file/revision-key.js";
import type { SnapshotStatus } from "./types.js";

/**
 * Reads a whole snapshot file and describes it, like `etcdctl snapshot status`.
 *
 * @throws KvError `corrupt` (with file and offset), or `unavailable` if the file cannot be read
 *
 * @example
 * ```ts
 * const { revision, totalKey } = await snapshotStatus("backup.db");
 * ```
 */
export async function snapshotStatus(file: string): Promise<SnapshotStatus> {
  await using source = await PageSource.open(file);
  const reader = await BoltReader.open(source);
  let hash = 0;
  let revision = 0;
  let totalKey = 0;
  const add = (bytes: Uint8Array): void => {
    hash = crc32c(bytes, hash);
  };
  for await (const { name, entries } of reader.buckets()) {
    add(Buffer.from(name));
    for await (const [key, value] of entries()) {
      add(key);
      add(value);
      totalKey++;
      if (name === "key") revision = decodeRevision(key)?.main ?? revision;
    }
  }
  return { hash, revision, totalKey, totalSize: reader.bytes };
}
