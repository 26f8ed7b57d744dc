import { harmless } from "@flotilla/client/internal";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { unitStatus } from "../../../agent/host/unit-status.js";
import { isServing, readinessOf } from "../../../state/readiness.js";
import { DataMap, type StoppedWriters } from "../../data/index.js";
import { waitUntil } from "../../volumes/index.js";
import type { BackupContext, Job } from "../context.js";
import type { Item } from "../items.js";
import type { SaverParts } from "./save-task.js";

type Machine = Pick<BackupContext, "view" | "machineId"> & { readonly supervisor: LocalSupervisor };

/** How long a service may take to become healthy again before the backup continues. */
const RETURN_MS = 5 * 60_000;

/** Lists the writers of these items that run on this machine. */
export function runningWriters(machine: SaverParts, items: readonly Item[]): string[] {
  const map = new DataMap(machine);
  return machine.writerStops
    .running((model) => map.writes(model, items))
    .map(({ name }) => name.name);
}

/**
 * Waits for the stopped units that were `serving`, and reports their whole pause. The next replica must not
 * stop before this one serves again.
 */
export async function awaitReturn(
  machine: Machine,
  { units, since }: StoppedWriters,
  serving: readonly string[],
  { signal, report }: Job,
): Promise<void> {
  const awaited = units.filter((unit) => serving.includes(unit));
  const deadline = performance.now() + RETURN_MS;
  await waitUntil(machine.view, signal, () => {
    const isComing = awaited.some((unit) => conditionOf(machine, unit) === "coming");
    return !isComing || performance.now() > deadline;
  });
  const seconds = ((performance.now() - since) / 1_000).toFixed(1);
  for (const unit of awaited) {
    void report(
      conditionOf(machine, unit) === "serving"
        ? { type: "status", text: `${unit} is back after ${seconds} s` }
        : { type: "warning", text: harmless(`${unit} is not back after ${seconds} s`) },
    );
  }
}

/** Other machines go by the published state, which must be of the present process. */
export function conditionOf(
  { view, supervisor, machineId }: Machine,
  unit: string,
): "serving" | "coming" | "down" {
  const { active = "inactive", mainPid } = unitStatus(supervisor, unit) ?? {};
  if (active === "inactive" || active === "failed") return "down";
  const state = view.states.get(unit)?.get(machineId)?.value;
  if (active !== "active" || state?.active !== active || state.mainPid !== mainPid) return "coming";
  if (isServing(state)) return "serving";
  return readinessOf(state) === "starting" ? "coming" : "down";
}
