import type { KnownFinding } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { nearMachines } from "../../state/membership/distant.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import { isFromCompose } from "../../state/units/unit-models.js";
import { allModels } from "./catalog.js";
import type { VolumeContext } from "./context.js";
import { usersByVolume } from "./placement.js";

/** Finds the services whose replicas would all stop with one machine, because they share a volume. */
export function replicaFindings(context: Pick<VolumeContext, "view" | "models">): KnownFinding[] {
  const { view } = context;
  if (nearMachines(view).length < 2) return [];
  const runs = (unit: string): boolean =>
    view.desired.get(unit)?.value.state === "launched" && !staysFinished(runOf(view, unit));
  const replicas = allModels(context).filter((model) => runs(model.name.name) && maySpread(model));
  const findings = new Map<string, KnownFinding>();
  for (const [volume, users] of usersByVolume(replicas)) {
    const home = view.records.volume.get(volume)?.value;
    // A machine that is down has its own findings.
    if (home === undefined || home.standby || !view.machines.has(home.machine)) continue;
    for (const { name } of users) {
      const where = templateOf(name.name);
      if (findings.has(where)) continue;
      const count = users.filter((one) => templateOf(one.name.name) === where).length;
      if (count < 2) continue;
      const isCompose = isFromCompose(view.units.get(name.name)?.value.content ?? "");
      const pin = isCompose ? "x-flotilla.machine: " : "Machine=";
      findings.set(where, {
        severity: "warning",
        code: "replicas-on-one-machine",
        where,
        what: `its ${count} replicas share volume ${volume}, so all run on ${home.machineName} and stop if that fails`,
        hint: `give the volume a standby, or keep its files on an NFS share or in object storage; to accept this, set ${pin}${home.machineName}`,
      });
    }
  }
  return [...findings.values()];
}

/** A unit that names its machine is there on purpose, and a pod's container follows its pod. */
function maySpread({ fleet, flotilla }: UnitModel): boolean {
  const isPinned = fleet.machineId !== undefined || flotilla.machines?.length === 1;
  return !isPinned && fleet.machineOf.length === 0;
}

function templateOf(unit: string): string {
  return unit.replace(/@.+\./, "@.");
}
