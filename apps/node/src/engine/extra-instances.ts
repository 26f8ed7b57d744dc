// A template has at most one extra instance. A rollout and the replacements of its instances each
// store their own mark, as 0.7.0 does, but share the instance. The last one to need it destroys it.

import type { Compare, RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../state/keys.js";
import { stateOnTarget } from "../state/placement/arrivals.js";
import { isServing } from "../state/readiness.js";
import { encodeRecord, type UnitRecord } from "../state/records.js";
import {
  EXTRA_RUN_PREFIX,
  type ExtraMark,
  type ExtraReason,
  markOf,
} from "../state/rollouts/surge.js";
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

/** The need of one reason for a template's extra instance. */
interface ExtraNeed {
  readonly template: string;
  readonly reason: ExtraReason;
}

/** A write, and the mark that the reason must store with it. */
type ExtraClaim = ExtraWrite & { readonly mark: ExtraMark };

/**
 * Gives a reason an extra instance: the other reason's, or one that starts with this file. Returns
 * undefined while the other reason's is of no use, and the caller must wait.
 */
export function claimExtra(
  cluster: Cluster,
  need: ExtraNeed,
  file: UnitRecord,
): ExtraClaim | undefined {
  const { keys, view } = cluster;
  const own = markOf(need.template, need.reason, view);
  const other = otherClaim(cluster, need);
  if (own !== undefined || other.mark === undefined) {
    const claim = start(cluster, own?.unit ?? nextInstance(need.template, view), file);
    return { ...claim, compare: [...claim.compare, other.unchanged] };
  }

  // A rollout has to prove its file. Any file that serves can stand in for a replica.
  const { unit } = other.mark;
  const isUseful =
    need.reason === "rollout"
      ? view.units.get(unit)?.value.hash === file.hash
      : isServing(stateOnTarget(unit, view));
  if (!isUseful) return undefined;
  const sameRun = unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0);
  return { mark: other.mark, compare: [sameRun], success: [] };
}

/** Destroys a reason's extra instance, unless the other needs it or it has become an ordinary one. */
export function releaseExtra(cluster: Cluster, need: ExtraNeed): ExtraWrite {
  const { keys, view } = cluster;
  const unit = markOf(need.template, need.reason, view)?.unit;
  if (unit === undefined) return { compare: [], success: [] };

  const other = otherClaim(cluster, need);
  const sameRun = unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0);
  const success = other.mark?.unit === unit ? [] : destroyOps(keys, unit);
  return { compare: [sameRun, other.unchanged], success };
}

/** Returns the other reason's mark, and the condition that its record stays as it is. */
function otherClaim(
  { keys, view }: Cluster,
  { template, reason }: ExtraNeed,
): { readonly mark: ExtraMark | undefined; readonly unchanged: Compare } {
  const kind = reason === "rollout" ? "extraInstance" : "rollout";
  const revision = view.records[kind].get(template)?.modRevision ?? 0;
  return {
    mark: markOf(template, reason === "rollout" ? "replacement" : "rollout", view),
    unchanged: unchanged(keys.of(kind, template), revision),
  };
}

/** Creates an extra instance, or gives it another file. */
function start({ keys, view }: Cluster, unit: string, file: UnitRecord): ExtraClaim {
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
