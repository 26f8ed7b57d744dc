import type { RegistryKeys } from "../keys.js";
import type { RunReport } from "../kinds/runs.js";
import { encodeRecord } from "../records.js";
import { followsPod, podOf } from "../units/pods.js";
import type { ClusterView } from "../view/cluster-view.js";
import type { GuardedWrite } from "../writes/guarded-writes.js";
import { putOp, unchanged } from "../writes/registry.js";
import { launchOf } from "./launch.js";
import { isCompletedJob, runOf } from "./run.js";

/** Docker reports this code for a container that was running when its host went down. */
export const INTERRUPTED: NonNullable<RunReport["exit"]> = {
  code: 255,
  failed: true,
  interrupted: true,
};

/** Returns the report of a run that has ended because its machine went down. */
export function asInterrupted({ endsWithMachine: _ends, ...report }: RunReport): RunReport {
  return { ...report, exit: INTERRUPTED };
}

/**
 * Returns the write that ends a run whose machine is lost or is shutting down, unless the unit resumes
 * after that. It belongs in the transaction that takes the unit off the machine, or the next one would
 * repeat the run.
 */
export function interruptRun(
  { view, keys }: { readonly view: ClusterView; readonly keys: RegistryKeys },
  unit: string,
  machine: string,
): GuardedWrite | undefined {
  const desired = view.desired.get(unit);
  if (desired === undefined || view.machines.get(machine)?.value.schedulable) return undefined;

  const report = view.states.get(unit)?.get(machine)?.value.run ?? desired.value.lastRun;
  if (!report?.endsWithMachine || report.machine !== machine) return undefined;
  if (report.launch !== launchOf(view, unit) || isCompletedJob(runOf(view, unit))) return undefined;

  // A container whose record is written counts as having followed its pod's last request.
  const pod = podOf(view.units.get(unit)?.value.content)?.unit;
  if (pod !== undefined && !followsPod(unit, pod, view)) return undefined;

  const record = { ...desired.value, lastRun: asInterrupted(report) };
  return {
    compare: [unchanged(keys.desired(unit), desired.modRevision)],
    success: [putOp(keys.desired(unit), encodeRecord("desired", record))],
  };
}
