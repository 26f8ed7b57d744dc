import { isDeepStrictEqual } from "node:util";
import type { RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "../keys.js";
import { encodeRecord, type Records } from "../records.js";
import type { ClusterView } from "../view/cluster-view.js";
import type { GuardedWrite } from "../writes/guarded-writes.js";
import { putOp, unchanged } from "../writes/registry.js";
import { type Run, type RunCause, recordedRunOf } from "./run-record.js";
import { withRepeatedRun } from "./start-run.js";
import { encodeCompletion, encodeRun } from "./stored-run.js";

/** The parts of the daemon that the writes of a run need. */
export interface RunStore {
  readonly view: ClusterView;
  readonly keys: RegistryKeys;
}

/** Returns the write of a unit's current run. It fails if the unit's run or desired state has changed. */
export function updateRun({ view, keys }: RunStore, unit: string, run: Run): GuardedWrite {
  const desired = view.desired.get(unit);
  return {
    compare: [
      unchanged(keys.desired(unit), desired?.modRevision ?? 0),
      unchanged(keys.finished(unit), view.finished.get(unit)?.modRevision ?? 0),
    ],
    success: desired ? runOps(keys, unit, desired.value, run) : [],
  };
}

/** Returns the write that records why a launched unit's run is repeated. It is empty for any other unit. */
export function repeatRun({ view, keys }: RunStore, unit: string, cause: RunCause): GuardedWrite {
  const known = view.desired.get(unit);
  const run = recordedRunOf(view, unit);
  if (known?.value.state !== "launched" || run === undefined) return { compare: [], success: [] };

  const key = keys.desired(unit);
  const record = encodeRecord("desired", withRepeatedRun(known.value, run, cause));
  return { compare: [unchanged(key, known.modRevision)], success: [putOp(key, record)] };
}

/** Tells whether {@link updateRun} would leave a unit's desired record as it is. */
export function isStored(view: ClusterView, unit: string, run: Run): boolean {
  const desired = view.desired.get(unit)?.value;
  return desired !== undefined && isDeepStrictEqual(encodeRun(desired, run), desired);
}

/** Returns the writes of a desired record with this run. */
export function runOps(
  keys: RegistryKeys,
  unit: string,
  desired: Records["desired"],
  run: Run,
): RequestOp[] {
  const record = encodeRecord("desired", encodeRun(desired, run));
  return [putOp(keys.desired(unit), record), ...completionOps(keys, unit, run)];
}

/** Returns the write of a job's completion, which is the only part of a run that its machine may write. */
export function completionOps(keys: RegistryKeys, unit: string, run: Run): RequestOp[] {
  const completion = encodeCompletion(run);
  return completion ? [putOp(keys.finished(unit), encodeRecord("finished", completion))] : [];
}
