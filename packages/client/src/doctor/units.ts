import type { KnownFinding } from "../api/doctor.js";
import type { MachineReport } from "../api/reports.js";
import type { UnitInfo, UnitStateInfo } from "../api/units.js";
import { composeServiceOf } from "../status/container-name.js";
import { runStatus } from "../status/container-status.js";
import { interruptionOf, judgeContainer } from "../status/container-verdict.js";
import { failureCauseOf, startObstacleOf } from "../status/readiness.js";
import { counted } from "./counted.js";
import { isDiskFull } from "./machines.js";

/**
 * Finds units that have no machine, have failed or are unhealthy. They are warnings here: the verdicts on
 * their services decide which are errors.
 */
export function unitFindings(
  units: readonly UnitInfo[],
  states: readonly UnitStateInfo[],
  reports: readonly MachineReport[],
): KnownFinding[] {
  const names = new Map(reports.map(({ machine, name }) => [machine, name]));
  const findings: KnownFinding[] = [];
  const severity = "warning";
  for (const { name: where, unplaced } of units) {
    if (unplaced === undefined) continue;
    const what = `is waiting for a machine: ${unplaced}`;
    findings.push({
      severity,
      code: "unit-unplaced",
      where,
      what,
      hint: `flotilla explain ${where}`,
    });
  }

  const unitsByName = new Map(units.map((unit) => [unit.name, unit]));
  const full = new Set(reports.filter(isDiskFull).map(({ name }) => name));
  for (const state of states) {
    const unit = unitsByName.get(state.name);
    const machine = names.get(state.machine) ?? state.machine.slice(0, 8);
    const problem = problemOf(state, machine);
    // A run that is being replaced may fail as it stops, which says nothing about the next.
    if (problem === undefined || unit?.replacing) continue;

    // The machine that reports an interrupted run need not be the one that ran it.
    const interruption = unit && interruptionOf(unit);
    findings.push({
      severity,
      where: state.name,
      ...problem,
      hint: `flotilla status ${state.name}`,
      ...(unit && composeTexts(unit, state, machine)),
      ...(interruption && { what: interruption }),
      ...(unit?.global && { key: state.machine.slice(0, 8) }),
      causedBy: [
        {
          codes: [
            "docker-engine-unavailable",
            "network-failed",
            ...(full.has(machine) ? ["disk-full" as const] : []),
          ],
          where: machine,
        },
      ],
    });
  }
  return findings;
}

function problemOf(
  state: UnitStateInfo,
  machine: string,
): Pick<KnownFinding, "code" | "what"> | undefined {
  const { active, restarts, recentCrashes } = state;
  const obstacle = startObstacleOf(state);
  if (obstacle !== undefined) {
    return { code: "unit-not-started", what: `cannot start on ${machine}: ${obstacle}` };
  }
  const status = runStatus(state);
  if (status === "restarting") {
    const what = `failed on ${machine} and is restarting (${counted(restarts, "restart")} so far)`;
    return { code: "unit-restarting", what };
  }
  if (status === "failed") {
    return active === "inactive"
      ? { code: "unit-not-started", what: `could not be started on ${machine}` }
      : { code: "unit-failed", what: `failed on ${machine}` };
  }
  if (recentCrashes !== undefined) {
    const times = recentCrashes === 1 ? "once" : `${recentCrashes} times in a row`;
    const what = `failed ${times} on ${machine}, and has not yet stayed up for longer`;
    return { code: "unit-restarting", what };
  }
  if (failureCauseOf(state) === "crash-loop") {
    return { code: "unit-restarting", what: `keeps crashing on ${machine}` };
  }
  if (status === "unhealthy") {
    return { code: "unit-unhealthy", what: `is unhealthy on ${machine}` };
  }
  return undefined;
}

/** Returns the reason that `compose ps` and the dashboard give, and Compose's way to the log. */
function composeTexts(
  unit: UnitInfo,
  state: UnitStateInfo,
  machine: string,
): Partial<Pick<KnownFinding, "what" | "hint">> {
  const compose = composeServiceOf(unit);
  if (compose === undefined) return {};
  const { project, service } = compose;
  const { reason } = judgeContainer({ unit, state }, undefined);
  const hint = `flotilla compose -p ${project} logs --tail 20 ${service}`;
  return reason === undefined ? { hint } : { what: `${reason} on ${machine}`, hint };
}
