import type { Buffer } from "node:buffer";
import { KvError } from "@flotilla/kv-client";
import { Reader, readPairFields } from "@flotilla/kv-client/internal";
import { AuthState } from "../auth/auth-state.js";
import { BoltReader } from "../bbolt/file-reader.js";
import { damaged } from "../bbolt/format.js";
import type { PageSource } from "../bbolt/page-source.js";
import { Keyspace } from "../store/keyspace.js";
import { ChangeLoader } from "./change-loader.js";
import { decodeLease, decodeRole, decodeUser } from "./records.js";
import { decodeRevision } from "./revision-key.js";

/** The bucket in which this store saves prefix limits. */
export const LIMITS_BUCKET = "flotilla_limits";

/** The state read from an etcd database file. */
export interface EtcdState {
  readonly keyspace: Keyspace;
  readonly auth: AuthState;
  /** Encoded prefix limits. Only this store's own files have them. */
  readonly limits: readonly Uint8Array[];
}

/** Entries read before yielding to the event loop. */
const ENTRIES_PER_TURN = 500;

/**
 * Reads all keys, history, leases, users and roles from an etcd 3.4 or 3.5 database. Members and
 * alarms are skipped, because they belong to the old cluster. Throws KvError `corrupt` with the
 * file and offset.
 */
export async function readEtcdFile(source: PageSource): Promise<EtcdState> {
  const reader = await BoltReader.open(source);
  const buckets = new Map<string, Entries>();
  for await (const { name, entries } of reader.buckets()) buckets.set(name, entries);
  const missing = ["key", "lease", "meta"].find((name) => !buckets.has(name));
  if (missing !== undefined) {
    throw damaged(source.path, 0, `not an etcd database: bucket "${missing}" is missing`);
  }
  const from = (name: string): Entries => buckets.get(name) ?? noEntries;
  const keyspace = new Keyspace();
  try {
    const compactRevision = await readCompacted(from("meta"));
    for await (const [, value] of from("lease")()) {
      const { id, ttl } = decodeLease(value);
      keyspace.leases.grant(id, ttl);
    }
    const loader = new ChangeLoader(keyspace, compactRevision);
    await readChanges(source, from("key"), loader);
    await loader.finish();
    const limits: Uint8Array[] = [];
    for await (const [, limit] of from(LIMITS_BUCKET)()) limits.push(Uint8Array.from(limit));
    return { keyspace, auth: await readAuth(from), limits };
  } catch (error) {
    // An undecodable message in a readable bucket means that the file is damaged.
    if (KvError.is(error) && error.code === "internal")
      throw damaged(source.path, 0, error.message);
    throw error;
  }
}

type Entries = () => AsyncGenerator<readonly [key: Buffer, value: Buffer], void, undefined>;

async function* noEntries(): AsyncGenerator<readonly [Buffer, Buffer], void, undefined> {}

/** Returns the last requested compaction revision. To readers, it applies even if unfinished. */
async function readCompacted(meta: Entries): Promise<number> {
  let compacted = 0;
  for await (const [key, value] of meta()) {
    const name = key.toString();
    if (name !== "finishedCompactRev" && name !== "scheduledCompactRev") continue;
    compacted = Math.max(compacted, decodeRevision(value)?.main ?? 0);
  }
  return compacted;
}

async function readChanges(
  { path }: PageSource,
  entries: Entries,
  loader: ChangeLoader,
): Promise<void> {
  let read = 0;
  for await (const [key, value] of entries()) {
    const at = decodeRevision(key);
    if (at === null) throw damaged(path, 0, `key ${key.toString("hex")} is not a valid revision`);
    if (value.length === 0) loader.raise(at.main);
    else {
      const pair = readPairFields(new Reader(value));
      if (!at.isTombstone && pair.modRevision !== at.main) {
        throw damaged(
          path,
          0,
          `revision ${at.main} contains a change with mod revision ${pair.modRevision}`,
        );
      }
      if (!loader.load(at, pair)) {
        throw damaged(path, 0, `changes are missing before revision ${at.main}_${at.sub}`);
      }
    }
    if (++read % ENTRIES_PER_TURN === 0) await new Promise(setImmediate);
  }
}

async function readAuth(from: (bucket: string) => Entries): Promise<AuthState> {
  const auth = new AuthState();
  let enabled = false;
  let revision = 1;
  for await (const [key, value] of from("auth")()) {
    const name = key.toString();
    if (name === "authEnabled") enabled = value[0] === 1;
    else if (name === "authRevision" && value.length === 8) {
      revision = Number(value.readBigUInt64BE(0));
    }
  }
  for await (const [, value] of from("authRoles")()) {
    const { name, permissions } = decodeRole(value);
    auth.apply({ action: "role-add", role: name });
    for (const permission of permissions) {
      auth.apply({ action: "role-grant", role: name, permission });
    }
  }
  for await (const [, value] of from("authUsers")()) {
    const { name, passwordHash, roles } = decodeUser(value);
    auth.apply({ action: "user-add", user: name, passwordHash });
    for (const role of roles) auth.apply({ action: "user-grant", user: name, role });
  }
  // The revision is 0 in a database that never had users.
  auth.settle(enabled, Math.max(1, revision));
  return auth;
}
