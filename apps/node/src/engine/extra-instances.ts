import type { Compare, RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../state/keys.js";
import { encodeRecord, type UnitRecord } from "../state/records.js";
import { EXTRA_RUN_PREFIX, type ExtraMark, markedInstance } from "../state/rollouts/surge.js";
import { withNewRun } from "../state/runs/start-run.js";
import { nextFile } from "../state/units/next-file.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { destroyOps, putOp, unchanged } from "../state/writes/registry.js";

interface Cluster {
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** Operations on an extra instance. They must commit together with the record that has its mark. */
export interface ExtraWrite {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
}

/** Creates an extra instance under the next number, or gives the `known` one another file. */
export function startExtra(
  { keys, view }: Cluster,
  template: string,
  file: UnitRecord,
  known?: ExtraMark,
): ExtraWrite & { readonly mark: ExtraMark } {
  const unit = markedInstance(known, view) ?? nextInstance(template, view);
  // The store's revision makes the run unique without randomness.
  const run = `${EXTRA_RUN_PREFIX}${view.revision}`;
  const launched = withNewRun(undefined, { id: run, cause: "cluster" });
  return {
    mark: { unit, run },
    compare: [
      unchanged(keys.unit(unit), view.units.get(unit)?.modRevision ?? 0),
      unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0),
    ],
    success: [
      putOp(keys.unit(unit), encodeRecord("unit", nextFile(view, unit, file))),
      putOp(keys.desired(unit), encodeRecord("desired", launched)),
    ],
  };
}

/** Destroys an extra instance, unless it has become an ordinary one. */
export function endExtra({ keys, view }: Cluster, mark: ExtraMark | undefined): ExtraWrite {
  const unit = markedInstance(mark, view);
  if (unit === undefined) return { compare: [], success: [] };
  const compare = [unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0)];
  return { compare, success: destroyOps(keys, unit) };
}

/** An earlier extra instance keeps its number until it has stopped, since it still looks healthy. */
function nextInstance(template: string, view: ClusterView): string {
  const stem = template.slice(0, template.indexOf("@") + 1);
  let highest = 0;
  for (const name of [...view.units.keys(), ...view.states.keys()]) {
    const digits = name.startsWith(stem) ? /^\d{1,9}(?=\.)/.exec(name.slice(stem.length)) : null;
    highest = Math.max(highest, Number(digits?.[0] ?? 0));
  }
  return template.replace("@.", `@${highest + 1}.`);
}
