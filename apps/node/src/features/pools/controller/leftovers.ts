import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { RegistryKeys } from "../../../state/keys.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { deleteOp } from "../../../state/writes/registry.js";
import { deletionsMax } from "../../../store/txn-limit.js";
import type { PoolWriterOptions } from "./pool-writer.js";

const SWEEP_MS = 60_000;

/**
 * Returns the keys that machines have left behind after a pool deleted them. The member record locks
 * a machine out, so it goes last, and only when the machine's certificate has expired.
 */
export function leftoverKeys(
  view: ClusterView,
  keys: RegistryKeys,
  expiredBefore: number,
): string[] {
  const { records } = view;
  const deleted = new Map<string, number>();
  for (const [id, { value }] of records.member) {
    const { removedAt, poolMachine = "" } = value;
    if (removedAt !== undefined && view.isAbsent("poolMachine", poolMachine))
      deleted.set(id, removedAt);
  }
  if (deleted.size === 0) return [];
  const owned = (["override", "imageCopy", "volumeCopy", "writtenUpload"] as const).flatMap(
    (kind) =>
      [...records[kind].keys()]
        .filter((name) => deleted.has(name.split("/").at(-1) ?? ""))
        .map((name) => keys.of(kind, name)),
  );
  const expired = [...deleted].filter(([, removedAt]) => removedAt < expiredBefore);
  return [...owned, ...expired.map(([id]) => keys.of("member", id))];
}

/** Deletes {@link leftoverKeys}, so that the store does not grow with each machine that comes and goes. */
export function leftoverSweeper(options: PoolWriterOptions, certificateMs: number): Controller {
  const { store, keys, view } = options;
  let dueAt = 0;
  return {
    async run(leadership) {
      if (performance.now() < dueAt) return undefined;
      const found = leftoverKeys(view, keys, Date.now() - certificateMs);
      if (found.length === 0) {
        dueAt = performance.now() + SWEEP_MS;
        return undefined;
      }
      const success = found.slice(0, deletionsMax(store)).map(deleteOp);
      const compare = view.noneNewer("poolMachine", "member");
      await commit({ store, keys, view }, leadership, { compare, success });
      return 0;
    },
  };
}
