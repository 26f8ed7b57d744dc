import type { ClusterInfo, KnownFinding } from "@flotilla/client";
import { MachineData } from "../../state/data/machine-data.js";
import { downMachines } from "../../state/membership/roster.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { describeUnreadable } from "../../state/view/unreadable.js";

/** Finds machines that are down, warnings about containers, and records that this version cannot read. */
export function stateFindings(
  view: ClusterView,
  { store }: ClusterInfo,
  models: UnitModels,
): KnownFinding[] {
  const data = new MachineData(view, models);
  const down = downMachines(view).map(({ id, name, since, joining }): KnownFinding => {
    if (joining) {
      const what = "has just joined, and is not up yet";
      const hint = "if this lasts, read the log of flotillad there";
      return { severity: "warning", code: "machine-down", where: name, what, hint };
    }
    const time = since === undefined ? "" : ` since ${utc(since)}`;
    const isManager = view.records.member.get(id)?.value.role === "manager";
    const isOutside = isManager && !store.members.some((member) => member.name === name);
    const stored = data.on(id);
    const removal = stored.length > 0 ? `--force ${name}, which gives up the data there` : name;
    const restore = stored.some(({ isUnused }) => !isUnused)
      ? "first restore its data on another machine, as the hint of each waiting unit says. Then "
      : "";
    return {
      severity: "warning",
      code: "machine-down",
      where: name,
      what: `is down${time}${isOutside ? "; it is a manager, but not a member of the store" : ""}`,
      hint: `start flotillad there. If the machine is lost, ${restore}run flotilla machine remove ${removal}`,
      explains: displacedBy(view, id).map((where) => ({ codes: ["unit-unplaced"], where })),
    };
  });
  const unreadable = view.unreadableRecords().map(
    ({ key }): KnownFinding => ({
      severity: "warning",
      code: "unreadable-record",
      where: "cluster",
      key,
      what: describeUnreadable(key),
      hint: "upgrade this machine; if a unit's record is damaged, flotilla destroy removes the unit",
    }),
  );
  return [...down, ...unreadable, ...containerWarnings(view)];
}

/** Reports the runtime's warnings about running containers, once for each unit. */
function containerWarnings({ states }: ClusterView): KnownFinding[] {
  return [...states].flatMap(([where, byMachine]) => {
    const warnings = new Set([...byMachine.values()].flatMap(({ value }) => value.warnings ?? []));
    return [...warnings].map((warning): KnownFinding => {
      const [what = warning, hint = `flotilla status ${where}`] = warning.split("; hint: ");
      return { severity: "warning", code: "container-warning", where, what, hint };
    });
  });
}

/** Tells whether a user has stopped or killed a unit. One that was never launched is started by others. */
export function wasStopped(view: ClusterView, unit: string): boolean {
  const { state, run } = view.desired.get(unit)?.value ?? {};
  const isDown = [...(view.states.get(unit)?.values() ?? [])].every(
    ({ value }) => value.active === "failed",
  );
  return isDown && state !== "launched" && run !== undefined;
}

/** Returns the units that have had no machine since they left this one. */
function displacedBy({ records, schedule }: ClusterView, machine: string): string[] {
  return [...records.departure]
    .filter(([unit, { value }]) => !schedule.has(unit) && value.from[0]?.machine === machine)
    .map(([unit]) => unit);
}

function utc(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}
