import { nextStep, type UnitLook } from "../../../engine/rollouts/next-step.js";
import type { RolloutRecord } from "../../../state/records.js";
import type { RestartPart, RestartRecord } from "../records.js";

/** The next step of a rolling restart that has no part in progress. */
export type RestartStep =
  | { readonly type: "wait" }
  | { readonly type: "restart"; readonly index: number; readonly excused: boolean }
  | { readonly type: "end"; readonly result: Pick<RestartRecord, "phase" | "reason" | "failure"> };

/** Observes one part, with the deadlines and excuses of a rollout. */
export type LookAt = (part: RestartPart, rollout: RolloutRecord) => UnitLook;

const OLD = "not restarted";
const NEW = "restarted";

/**
 * A restart follows the rules of a rollout whose new version is "restarted": units that are out of
 * service go first, and the first failure of a unit that was in service stops it.
 */
export function nextRestart(record: RestartRecord, lookAt: LookAt): RestartStep {
  const { parts, healthyMs, deadlineMs, awaitLast } = record;
  const nameOf = ({ unit, machine }: RestartPart): string =>
    machine ? `${unit} on ${machine}` : unit;
  const rollout: RolloutRecord = {
    hash: NEW,
    units: parts.map(nameOf),
    before: {},
    contents: {},
    phase: "running",
    reason: "",
    strategy: { atOnce: 1, healthyMs, deadlineMs, canaries: 0, revert: false },
    excused: parts.filter(({ excused }) => excused).map(nameOf),
  };
  const looks = new Map(
    parts.map((part): [string, UnitLook] => {
      const look = lookAt(part, rollout);
      // A unit that was stopped or destroyed meanwhile drops out.
      if (look.condition === "idle") return [nameOf(part), { ...look, hash: undefined }];
      // A one-shot container has done what it did before.
      const isOneShot = part.excused && look.failure?.cause === "exited";
      const hash = part.restarted ? NEW : OLD;
      return [nameOf(part), { ...look, hash, ...(isOneShot && { condition: "good" }) }];
    }),
  );
  const hashes = [...looks.values()].map(({ hash }) => hash);
  if (!hashes.includes(OLD) && !(awaitLast && hashes.includes(NEW))) {
    return { type: "end", result: { phase: "done", reason: "" } };
  }
  const step = nextStep(rollout, (name) => looks.get(name)!);
  if (step.type === "turn") {
    const { phase, reason, failure } = step;
    return {
      type: "end",
      result: { phase: phase === "done" ? phase : "failed", reason, ...(failure && { failure }) },
    };
  }
  const [name] = step.type === "replace" ? step.units : [];
  if (name === undefined) return { type: "wait" };
  return {
    type: "restart",
    index: rollout.units.indexOf(name),
    excused: !looks.get(name)?.serving,
  };
}
