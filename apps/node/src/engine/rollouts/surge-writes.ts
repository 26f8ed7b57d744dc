import type { Compare, RequestOp } from "@flotilla/kv";
import type { ClusterView } from "../../state/cluster-view.js";
import type { RegistryKeys } from "../../state/keys.js";
import { nextFile } from "../../state/next-file.js";
import { encodeRecord, type RolloutRecord } from "../../state/records.js";
import { destroyOps, putOp, unchanged } from "../../state/registry.js";
import { surgeOf } from "../../state/surge.js";

interface Cluster {
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** Operations on the extra instance. They commit together with `record`, which names it. */
interface SurgeWrite {
  readonly record: RolloutRecord;
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

/** Creates the extra instance under the next number, or gives the existing one another file. */
export function startSurge(
  { keys, view }: Cluster,
  template: string,
  record: RolloutRecord,
  hash: string,
): SurgeWrite {
  const unit = surgeOf(template, view) ?? nextInstance(template, view);
  // The store's revision makes the run unique without randomness.
  const run = `surge-${view.revision}`;
  const file = nextFile(view, unit, { content: record.contents[hash] ?? "", hash });
  return {
    record: { ...record, surge: { unit, run } },
    compare: [
      unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? 0),
      unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0),
    ],
    success: [
      putOp(keys.unit(unit), encodeRecord("unit", file)),
      putOp(keys.desired(unit), encodeRecord("desired", { state: "launched", run })),
    ],
  };
}

/** Destroys the extra instance, if the rollout still has one. */
export function endSurge(
  { keys, view }: Cluster,
  template: string,
  { surge: _, ...record }: RolloutRecord,
): SurgeWrite {
  const unit = surgeOf(template, view);
  if (unit === undefined) return { record, compare: [], success: [] };
  const compare = [unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0)];
  return { record, compare, success: destroyOps(keys, unit) };
}

function nextInstance(template: string, view: ClusterView): string {
  const stem = template.slice(0, template.indexOf("@") + 1);
  let highest = 0;
  for (const name of view.units.keys()) {
    const digits = name.startsWith(stem) ? /^\d{1,9}(?=\.)/.exec(name.slice(stem.length)) : null;
    highest = Math.max(highest, Number(digits?.[0] ?? 0));
  }
  return template.replace("@.", `@${highest + 1}.`);
}
