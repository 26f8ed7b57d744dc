/** The steps of a change in place: see plan/in-place.ts. */

import type { Compare, RequestOp } from "@flotilla/kv";
import { encodeRecord, type RolloutRecord } from "../../../state/records.js";
import { inPlaceRollout } from "../../../state/rollouts/in-place-rollout.js";
import { fileOf } from "../../../state/units/definitions.js";
import { instancesOf } from "../../../state/units/instances.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { refuseUnreadable, unreadableOfUnit } from "../../../state/view/unreadable.js";
import { nested } from "../../../state/writes/guarded-writes.js";
import { isThere, noneUnder, putOp, unchanged } from "../../../state/writes/registry.js";
import { containerChanges } from "../../pods/index.js";
import { hasProtectedRoute } from "../plan/in-place.js";
import { requireFile } from "../plan/program.js";
import { isMoving } from "../plan/rollout-phase.js";
import { inTime } from "./await-containers.js";
import type { Outcome, StepRun } from "./step-run.js";

/** How long a deployment waits for a proxy that neither loads the routes nor reports a problem. */
const PROXIES_MS = 10_000;
/** After this long, a deployment fails if a proxy has not loaded a protected route. */
const PROTECTION_MS = 30_000;
/** The longest part of that wait which the lease of a distant machine can add. */
const DISTANT_LEASE_MS_MAX = 120_000;

/**
 * Gives a template and its instances, or a global unit, the program's file. It fails rather than replace a
 * container, if the cluster has changed since the plan.
 */
export function reconfigure(
  unit: string,
  strategy: RolloutRecord["strategy"],
  run: StepRun,
): Outcome {
  const { keys, view, files } = run;
  const file = fileOf(requireFile(files, unit));
  const { content } = file;

  const rollout = view.rollouts.get(unit);
  if (isMoving(rollout?.value)) return superseded("another update of it has begun", run);

  const writes: RequestOp[][] = [];
  for (const name of withInstances(unit, view)) {
    refuseUnreadable(unreadableOfUnit(view, name));
    const stored = view.units.get(name)?.value;
    if (stored?.hash !== file.hash) return superseded(`${name} has changed meanwhile`, run);
    if (stored.content === content) continue;

    // An autoscaler may just have removed the instance.
    const key = keys.unit(name);
    const put = putOp(key, encodeRecord("unit", { ...stored, content }));
    writes.push(nested([{ compare: [isThere(key)], success: [put] }]));
  }

  const record = inPlaceRollout(unit, file, strategy, view);
  if (record) writes.push([putOp(keys.rollout(unit), encodeRecord("rollout", record))]);

  const sameRollout = unchanged(keys.rollout(unit), rollout?.modRevision ?? 0);
  return { type: "next", compare: [sameRollout, noneWrittenSinceView(unit, run)], writes };
}

/** Waits until the containers of pods have their new files too, and the proxies serve the new routes. */
export function awaitReconfigured(unit: string, run: StepRun): Outcome {
  const { view, models, effects, memory, nowMs } = run;
  const pending = withInstances(unit, view).flatMap((pod) => containerChanges(pod, run));
  if (pending.length > 0) return inTime(run, `the containers of ${run.task.service}`, {});

  const file = view.units.get(unit)?.value;
  const model = file && models.get(unit, file).model;
  const outdated = model && hasProtectedRoute(model) ? effects.outdatedProxies() : [];
  if (outdated.length > 0) {
    // A distant machine whose line is down counts as up until its lease expires.
    const leasesMs = outdated.map((id) => {
      const { distant, ttlSeconds = 0 } = view.machines.get(id)?.value ?? {};
      return distant ? Math.min(ttlSeconds * 1_000, DISTANT_LEASE_MS_MAX) : 0;
    });
    const isOverdue = nowMs - memory.sinceMs > PROTECTION_MS + Math.max(...leasesMs);
    return isOverdue ? protectionNotLoaded(outdated, run) : { type: "wait" };
  }

  const leftMs = memory.sinceMs + PROXIES_MS - nowMs;
  return leftMs > 0 && effects.areRoutesLoading() ? { type: "wait", ms: leftMs } : { type: "next" };
}

function protectionNotLoaded(machines: readonly string[], { view, task }: StepRun): Outcome {
  const names = machines.map((id) => view.machines.get(id)?.value.name ?? id).join(", ");
  const message = `cannot confirm the protection of ${task.service}: the ingress of ${names} has not loaded the current routes`;
  const hint = "see flotilla doctor, then run the command again; the new routes stay deployed";
  return { type: "fail", failure: { code: "timeout", message, hint } };
}

function withInstances(unit: string, view: ClusterView): string[] {
  return unit.includes("@.") ? [...instancesOf(unit, view), unit] : [unit];
}

/** Returns the condition that the unit and its instances were neither changed nor created since the view. */
function noneWrittenSinceView(unit: string, { keys, view }: StepRun): Compare {
  const prefix = unit.replace(/@\.service$/, "@");
  const range = noneUnder(keys.unit(prefix));
  return { ...range, target: "mod", result: "less", revision: view.revision + 1 };
}

function superseded(cause: string, { task }: StepRun): Outcome {
  const message = `cannot update ${task.service} in place: ${cause}`;
  return { type: "fail", failure: { code: "superseded", message, hint: "run the command again" } };
}
