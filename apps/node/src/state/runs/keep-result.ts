import type { Compare, RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../keys.js";
import { encodeRecord } from "../records.js";
import { parseUnit } from "../units/unit-models.js";
import type { ClusterView } from "../view/cluster-view.js";
import { desireOp, putOp, unchanged, unitHash } from "../writes/registry.js";
import { launchOf } from "./launch.js";
import { isFinished, runOf } from "./run.js";
import { recordedRunOf } from "./run-record.js";
import { updateRun } from "./write-run.js";

type Source = { readonly keys: RegistryKeys; readonly view: ClusterView };
type Write = { readonly compare: Compare[]; readonly success: RequestOp[] };

/**
 * Returns the write that must precede a unit's new file, so that no container of `compose` or `run` that
 * has finished runs again. Returns undefined if none is needed.
 */
export function keepFinished(source: Source, name: string, content: string): Write | undefined {
  return stopFinishedContainers(source, name, content) ?? rewriteFinished(source, name, content);
}

/**
 * Tells whether a unit is a global Compose service that has finished on all of its machines. Only they
 * know its results, so no write can keep those for a new file.
 */
export function isFinishedGlobal(view: ClusterView, name: string, content: string): boolean {
  const { isComposeService, model } = parseUnit(name, content);
  if (!isComposeService || !model?.fleet.global) return false;

  const machines = [...(view.states.get(name)?.keys() ?? [])];
  const runs = machines.map((machine) => runOf(view, name, machine));
  const isRetried = runs.some((run) => run.type === "failed" && run.repeats === "soon");
  return runs.length > 0 && runs.every(isFinished) && !isRetried;
}

/** A new file replaces a pod with all of its containers that are launched. */
function stopFinishedContainers(source: Source, pod: string, content: string): Write | undefined {
  const { keys, view } = source;
  const { isComposeService, model } = parseUnit(pod, content);
  const finished = (isComposeService ? (model?.pod?.containers ?? []) : [])
    .map((container) => container.model.name.name)
    .filter((name) => isFinished(runOf(view, name)));
  if (finished.length === 0) return undefined;
  return {
    compare: finished.map((name) =>
      unchanged(keys.desired(name), view.desired.get(name)?.modRevision ?? 0),
    ),
    success: finished.map((name) => desireOp(source, name, "loaded")),
  };
}

/**
 * Returns the write that gives a finished container of `compose` or `run` another file, and keeps its
 * result so that it does not run again. Returns undefined for any other unit.
 */
function rewriteFinished(source: Source, name: string, content: string): Write | undefined {
  const { keys, view } = source;
  const unit = view.units.get(name);
  const run = launchOf(view, name) ? recordedRunOf(view, name) : undefined;
  if (unit === undefined || run?.outcome === undefined || run.hash !== unit.value.hash)
    return undefined;
  const { isComposeService, isOneOff } = parseUnit(name, content);
  if (!isComposeService && !isOneOff) return undefined;

  const hash = unitHash(content);
  const { compare, success } = updateRun(source, name, { ...run, hash });
  const file = encodeRecord("unit", { ...unit.value, content, hash });
  return {
    compare: [unchanged(keys.unit(name), unit.modRevision), ...compare],
    success: [putOp(keys.unit(name), file), ...success],
  };
}
