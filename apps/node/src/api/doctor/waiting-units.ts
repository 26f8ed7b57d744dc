import type { KnownFinding } from "@flotilla/client";
import { unitDown } from "@flotilla/client/internal";
import { launchOf } from "../../state/runs/launch.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { awaitedUnits } from "../awaited-units.js";
import { awaitedBy } from "../explain-state.js";

/** Finds units that have a machine, and wait for another unit before they start. */
export function waitingUnitFindings(view: ClusterView, models: UnitModels): KnownFinding[] {
  const findings: KnownFinding[] = [];
  for (const [where, states] of view.states) {
    const isBlocked = [...states.values()].some(({ value }) => !value.launched);
    if (!isBlocked || launchOf(view, where) === undefined) continue;
    const awaited = awaitedUnits(where, view, models);
    const reason = awaitedBy(where, view, models);
    if (reason === undefined) continue;
    const stopped = awaited.find((name) => launchOf(view, name) === undefined);
    findings.push({
      severity: "warning",
      code: "unit-waiting",
      where,
      what: `has not started: ${reason}`,
      hint:
        stopped === undefined
          ? `flotilla status ${awaited[0] ?? where}`
          : `${stopped} is not started: flotilla start ${stopped}`,
      causedBy: awaited.map(unitDown),
    });
  }
  return findings;
}
