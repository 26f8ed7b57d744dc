import type { RolloutRecord } from "../../state/records.js";

/** A unit as a rollout sees it. */
export interface UnitLook {
  /** Of its file in the cluster; undefined for one that was destroyed meanwhile. */
  readonly hash: string | undefined;
  /** What has become of it on that file. */
  readonly condition: "coming" | "good" | "bad";
  /** Why it is bad. */
  readonly reason?: string;
}

/** What a rollout does next; one thing at a time. */
export type RolloutStep =
  | { readonly type: "wait" }
  | { readonly type: "replace"; readonly units: readonly string[] }
  /** These are new in the cluster, and have their turn as well. */
  | { readonly type: "join"; readonly units: readonly string[] }
  | { readonly type: "turn"; readonly phase: RolloutRecord["phase"]; readonly reason: string };

const WAIT: RolloutStep = { type: "wait" };

/** The hash that the rollout wants a unit to have now. */
export function wantedHash(
  { phase, hash, before }: RolloutRecord,
  unit: string,
): string | undefined {
  return phase === "reverting" || phase === "reverted" ? before[unit] : hash;
}

/**
 * Decides on a rolling update from what is, so that whoever leads can go on with it at any point: no
 * more than `atOnce` units are on their way, the next one waits until those before it are good, and
 * the first that is bad stops all and turns the rollout round.
 */
export function nextStep(rollout: RolloutRecord, look: (unit: string) => UnitLook): RolloutStep {
  const { phase, units, strategy } = rollout;
  if (phase !== "running" && phase !== "reverting") return WAIT;
  const looks = new Map(units.map((unit) => [unit, look(unit)]));
  const replaced = units.filter((unit) => {
    const hash = looks.get(unit)?.hash;
    return hash === undefined || hash === wantedHash(rollout, unit);
  });
  const coming = replaced.filter((unit) => looks.get(unit)?.condition === "coming").length;
  const bad = replaced.find((unit) => looks.get(unit)?.condition === "bad");
  if (phase === "running" && bad !== undefined) {
    const reason = `${bad} ${looks.get(bad)?.reason ?? "failed"}`;
    return { type: "turn", phase: strategy.revert ? "reverting" : "failed", reason };
  }
  if (replaced.length === units.length) {
    if (coming > 0) return WAIT;
    const { reason } = rollout;
    return { type: "turn", phase: phase === "running" ? "done" : "reverted", reason };
  }
  const rest = units.filter((unit) => !replaced.includes(unit));
  // Who failed is down already: its old file is not to wait for the others, whom nothing was done to.
  const down = rest.filter((unit) => looks.get(unit)?.condition === "bad");
  if (phase === "reverting" && down.length > 0) return { type: "replace", units: down };
  const canaries = phase === "running" ? strategy.canaries : 0;
  if (canaries > 0 && replaced.length >= canaries) {
    const reason = `${replaced.length} of ${units.length} units are updated and well`;
    return coming > 0 ? WAIT : { type: "turn", phase: "paused", reason };
  }
  const room = strategy.atOnce - coming;
  const most = canaries > 0 ? Math.min(room, canaries - replaced.length) : room;
  if (most <= 0) return WAIT;
  return { type: "replace", units: rest.slice(0, most) };
}
