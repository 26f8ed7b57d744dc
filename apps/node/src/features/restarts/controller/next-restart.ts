import { nextInOrder, type Unit, type UnitLook } from "../../../engine/rollouts/next-step.js";
import type { Expectations } from "../../../engine/rollouts/observer.js";
import type { RestartPart, RestartRecord } from "../records.js";

/** The next step of a rolling restart that has no part in progress. */
export type RestartStep =
  | { readonly type: "wait" }
  | { readonly type: "restart"; readonly index: number; readonly excused: boolean }
  | { readonly type: "end"; readonly result: Pick<RestartRecord, "phase" | "reason" | "failure"> };

/** Observes one part. */
export type LookAt = (part: RestartPart, expected: Expectations) => UnitLook;

const ONE_AT_A_TIME = { atOnce: 1, canaries: 0, revert: false };

/**
 * Chooses the next part in the same order as an update: units that are out of service go first, and
 * the first failure of a unit that was in service stops the restart.
 */
export function nextRestart(record: RestartRecord, lookAt: LookAt): RestartStep {
  const { parts, healthyMs, deadlineMs, awaitLast } = record;
  const excused = parts.filter((part) => part.excused).map(nameOf);
  const expected = { strategy: { healthyMs, deadlineMs }, excused };

  const replaced: Unit[] = [];
  const rest: Unit[] = [];
  for (const part of parts) {
    const look = lookAt(part, expected);
    // A unit that was stopped or destroyed meanwhile drops out.
    if (look.condition === "idle") continue;
    // A one-shot container has done what it did before.
    const isOneShot = part.excused && look.failure?.cause === "exited";
    const condition = isOneShot ? "good" : look.condition;
    (part.restarted ? replaced : rest).push({ ...look, condition, name: nameOf(part) });
  }
  const awaitsLast = awaitLast && replaced.length > 0;
  if (rest.length === 0 && !awaitsLast)
    return { type: "end", result: { phase: "done", reason: "" } };

  const step = nextInOrder({ strategy: ONE_AT_A_TIME, excused, reason: "" }, { replaced, rest });
  if (step.type === "turn") {
    const { phase, reason, failure } = step;
    return {
      type: "end",
      result: { phase: phase === "done" ? phase : "failed", reason, ...(failure && { failure }) },
    };
  }
  const next =
    step.type === "replace" ? rest.find(({ name }) => name === step.units[0]) : undefined;
  if (next === undefined) return { type: "wait" };
  const index = parts.findIndex((part) => nameOf(part) === next.name);
  return { type: "restart", index, excused: !next.serving };
}

function nameOf({ unit, machine }: RestartPart): string {
  return machine ? `${unit} on ${machine}` : unit;
}
