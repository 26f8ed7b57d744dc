import { isDeepStrictEqual } from "node:util";
import type { KeyValue } from "@flotilla/kv";
import { limited } from "../../limited.js";
import type { ClusterView } from "../../state/cluster-view.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord, type Records } from "../../state/records.js";
import { deleteOp, putOp } from "../../state/registry.js";

/** The store and this machine's place in it. */
export interface RecordTarget {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly machineId: string;
}

const WRITE_MS = 5_000;
/** Writes in one transaction. etcd allows 128 by default. */
const AT_ONCE = 100;

/** Returns this machine's attachments as the view has them, by unit. */
export function storedAttachments({
  view,
  machineId,
}: Pick<RecordTarget, "view" | "machineId">): Map<string, Records["attachment"]> {
  const suffix = `/${machineId}`;
  const own = [...view.records.attachment].filter(([key]) => key.endsWith(suffix));
  return new Map(own.map(([key, { value }]) => [key.slice(0, -suffix.length), value]));
}

/** Writes this machine's network records where the view differs, and waits until the view has them. */
export async function publishRecords(
  target: RecordTarget,
  peer: Records["networkPeer"],
  attachments: ReadonlyMap<string, Records["attachment"]>,
  cancel: AbortSignal,
): Promise<void> {
  const { store, keys, view, machineId } = target;
  // The leader deletes the attachments of a machine that is not registered.
  if (!view.machines.has(machineId)) return;
  const stored = storedAttachments(target);
  const keyOf = (unit: string): string => keys.of("attachment", `${unit}/${machineId}`);
  if (view.isSaved) {
    // Ingress reads addresses from the view. Those of stopped units stay reserved for them.
    for (const [unit, record] of attachments) {
      const isKnown = isDeepStrictEqual(stored.get(unit), record);
      if (!isKnown) view.assume(keyOf(unit), encodeRecord("attachment", record));
    }
    return;
  }
  const writes = [
    ...[...stored.keys()]
      .filter((unit) => !attachments.has(unit))
      .map(keyOf)
      .map(deleteOp),
    ...[...attachments]
      .filter(([unit, record]) => !isDeepStrictEqual(stored.get(unit), record))
      .map(([unit, record]) => putOp(keyOf(unit), encodeRecord("attachment", record))),
  ];
  if (!isDeepStrictEqual(view.records.networkPeer.get(machineId)?.value, peer)) {
    writes.push(putOp(keys.of("networkPeer", machineId), encodeRecord("networkPeer", peer)));
  }
  if (writes.length === 0) return;
  const signal = limited(cancel, WRITE_MS);
  const write = (success: typeof writes) => store.txn({ compare: [], success }, { signal });
  const parts = Array.from({ length: Math.ceil(writes.length / AT_ONCE) }, (_, index) =>
    writes.slice(index * AT_ONCE, (index + 1) * AT_ONCE),
  );
  let results = await Promise.allSettled(parts.map(write));
  // A record that the store refuses must hold up no other.
  if (writes.length > 1 && results.some(({ status }) => status === "rejected")) {
    results = await Promise.allSettled(writes.map((one) => write([one])));
  }
  const revisions = results.map((each) => (each.status === "fulfilled" ? each.value.revision : 0));
  await view.reaches(Math.max(...revisions), signal);
  for (const result of results) if (result.status === "rejected") throw result.reason;
}
