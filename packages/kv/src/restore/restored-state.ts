import { saveAuth } from "../auth/auth-records.js";
import type { PageSource } from "../bbolt/page-source.js";
import type { EtcdState } from "../etcd-file/read-etcd-file.js";
import { readEtcdFile } from "../etcd-file/read-etcd-file.js";
import { withoutPrefetch, writeSnapshot } from "../store/snapshot/writer.js";

/** Changes scrubbed per event loop turn. */
const CHANGES_PER_TURN = 2000;

/** Converts an etcd file to this store's snapshot format, raising its revision by `bump`. */
export async function* restoredState(
  source: PageSource,
  bump: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { keyspace, auth, limits } = await readEtcdFile(source);
  if (bump > 0) await raise(keyspace, bump);
  const { revision, compactRevision } = keyspace;
  const moment = { revision, compactRevision, appliedIndex: 0, appliedTerm: 0 };
  const state = { ...moment, leases: keyspace.leases, auth: saveAuth(auth), alarms: [], limits };
  for (const chunk of withoutPrefetch(writeSnapshot(keyspace, state))) {
    yield chunk;
    await new Promise(setImmediate);
  }
}

/** Raises the revision and compacts to it, because the skipped revisions have no history. */
async function raise(keyspace: EtcdState["keyspace"], bump: number): Promise<void> {
  keyspace.revision += bump;
  keyspace.compact(keyspace.revision);
  while (keyspace.needsScrub) {
    keyspace.scrub(CHANGES_PER_TURN);
    await new Promise(setImmediate);
  }
}
