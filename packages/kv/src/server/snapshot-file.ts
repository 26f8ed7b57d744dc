import { createHash } from "node:crypto";
import { clusterVersion } from "../api/version.js";
import { writeEtcdFile } from "../etcd-file/write-etcd-file.js";
import type { Backend } from "./backend.js";
import { memberInfo } from "./member-record.js";

/**
 * Yields a snapshot in etcd's format: a bbolt database file, followed by its SHA-256. It is a
 * point-in-time view, produced in steps of a few milliseconds and never held in memory whole. Later
 * writes are excluded. Versions compacted meanwhile are kept until the stream ends.
 */
export async function* snapshotFile({ store, log, version }: Backend): AsyncGenerator<Uint8Array> {
  const cluster = { members: log.members().map(memberInfo), version: clusterVersion(version) };
  const file = store.snapshotBy((keyspace, moment) => writeEtcdFile(keyspace, moment, cluster));
  const hash = createHash("sha256");
  for await (const chunk of file) {
    if (chunk.length === 0) continue;
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}
