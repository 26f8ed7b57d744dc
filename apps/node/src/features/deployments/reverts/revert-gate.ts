import type { RolloutGate } from "../../../engine/rollouts/gate.js";
import type { RolloutRecord } from "../../../state/records.js";
import { givenIn } from "../../../state/rollouts/file-on.js";
import { isExtraInstance } from "../../../state/rollouts/surge.js";
import { instancesOf } from "../../../state/units/instances.js";
import { mayHaveRun } from "./may-have-run.js";
import {
  findNewerData,
  type Known,
  newerDataText,
  type Return,
  type Version,
} from "./newer-data.js";
import { findOpenedRoute } from "./opened-route.js";

/**
 * Stops a failed rollout instead of reverting it, if that would start an earlier image on newer data, or
 * open a protected route. It sees the rollouts of all units, with or without a project.
 */
export function revertGate(known: Known): RolloutGate {
  return {
    admit(name, step) {
      if (step.type !== "turn" || step.phase !== "reverting") return step;
      const rollout = known.view.rollouts.get(name)?.value;
      if (rollout === undefined) return step;

      const change = returnOf(name, rollout, known);
      const opened = findOpenedRoute(change.earlier, known);
      if (opened !== undefined) {
        return {
          ...step,
          phase: "failed",
          reason: `${step.reason}; it was not rolled back, because ${opened}`,
          failure: { cause: "failed", ...step.failure, keepsProtection: true },
        };
      }
      if (rollout.strategy.forceRevert) return step;

      const newerData = findNewerData(change, known);
      if (newerData === undefined) return step;
      return {
        ...step,
        phase: "failed",
        reason: `${step.reason}; it was not rolled back, because ${newerDataText(newerData)}`,
        failure: { cause: "failed", ...step.failure, newerData },
      };
    },
  };
}

/** Describes the revert of a rollout. The units that have not got the new file only keep running. */
function returnOf(name: string, rollout: RolloutRecord, { view }: Known): Return {
  const { hash, before, contents } = rollout;
  const versionOf = (unit: string, hash: string): Version => ({
    unit,
    file: { hash, content: contents[hash] ?? "" },
  });

  const isOnSomeMachine = Object.values(givenIn(rollout, name, view)).includes(hash);
  const newer = (name.includes("@.") ? instancesOf(name, view) : [name])
    .filter((unit) => isOnSomeMachine || view.units.get(unit)?.value.hash === hash)
    .map((unit) => versionOf(unit, hash));

  // After an earlier failure, a replica has the new image already, and its template has the old one.
  const earlier = newer
    .filter(({ unit }) => !isExtraInstance(unit, view))
    .flatMap(({ unit }) =>
      [before[unit], before[name]].flatMap((old) => (old ? versionOf(unit, old) : [])),
    );
  return { earlier, newer, started: newer.filter((version) => mayHaveRun(version, view)) };
}
