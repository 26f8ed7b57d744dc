import type { RolloutFailure } from "@flotilla/client";
import type { RolloutRecord } from "../../state/records.js";

/** A unit's state, as observed by a rollout. */
export interface UnitLook {
  /** The hash of its file in the cluster. Undefined if the unit was destroyed meanwhile. */
  readonly hash: string | undefined;
  /** Its outcome on that file. An idle unit is not meant to run, and proves nothing. */
  readonly condition: "coming" | "good" | "bad" | "idle";
  /** It is in service at this moment, however briefly. */
  readonly serving: boolean;
  /** Its name in messages, if that is not the one in the record. */
  readonly shown?: string;
  /** Why it is bad. */
  readonly reason?: string;
  /** The facts behind `reason`. */
  readonly failure?: RolloutFailure;
}

/** The next single step of a rollout. */
export type RolloutStep =
  | { readonly type: "wait" }
  | { readonly type: "replace"; readonly units: readonly string[] }
  /** Adds instances that were created during the rollout. */
  | { readonly type: "join"; readonly units: readonly string[] }
  /** Asks for an extra instance with this file. */
  | { readonly type: "surge"; readonly hash: string }
  | Turn;

/** A change of phase. */
export interface Turn {
  readonly type: "turn";
  readonly phase: RolloutRecord["phase"];
  readonly reason: string;
  readonly failure?: RolloutFailure;
}

const WAIT: RolloutStep = { type: "wait" };

/** The hash that the rollout wants a unit to have now. */
export function wantedHash(
  { phase, hash, before }: RolloutRecord,
  unit: string,
): string | undefined {
  return phase === "reverting" || phase === "reverted" ? before[unit] : hash;
}

/** The units that an operation needs back in service. A rollout's record has these fields. */
export type Recovery = Partial<Pick<RolloutRecord, "phase" | "excused" | "restored">>;

/** The rules by which an update or a restart goes through its units. */
export interface Order extends Recovery, Pick<RolloutRecord, "reason"> {
  readonly strategy: Pick<RolloutRecord["strategy"], "atOnce" | "canaries" | "revert">;
}

/** Tells whether an operation must stop if this unit does not become healthy after its turn. */
export function mustRecover({ phase, excused, restored }: Recovery, unit: string): boolean {
  if (excused?.includes(unit)) return false;
  return phase !== "reverting" || restored?.includes(unit) === true;
}

/** A unit's name, and its state. */
export type Unit = UnitLook & { readonly name: string };

/** The units that have had their turn, and those that still need it. */
interface Progress {
  readonly replaced: readonly Unit[];
  readonly rest: readonly Unit[];
}

const isComing = ({ condition }: Unit): boolean => condition === "coming";
const isGood = ({ condition }: Unit): boolean => condition === "good";
const isBad = ({ condition }: Unit): boolean => condition === "bad";
const isIdle = ({ condition }: Unit): boolean => condition === "idle";

/** Describes the failure of a bad unit. */
export function failureOf({
  name,
  shown = name,
  reason = "failed",
  failure,
}: Unit): Pick<Turn, "reason" | "failure"> {
  return { reason: `${shown} ${reason}`, ...(failure && { failure }) };
}

/** Decides the next step from the record and the units alone, so that any leader can continue. */
export function nextStep(rollout: RolloutRecord, look: (unit: string) => UnitLook): RolloutStep {
  const { phase, units } = rollout;
  if (phase !== "running" && phase !== "reverting") return WAIT;
  const all = units
    .map((name) => ({ ...look(name), name }))
    .filter(({ hash }) => hash !== undefined);
  const hasFile = ({ name, hash }: Unit): boolean => hash === wantedHash(rollout, name);
  const progress = { replaced: all.filter(hasFile), rest: all.filter((unit) => !hasFile(unit)) };
  return phase === "running" ? nextInOrder(rollout, progress) : backward(rollout, progress);
}

/**
 * Chooses the units to replace next. Those that are out of service go first. At most `atOnce` are in
 * progress. The first failure of a unit that was in service stops the operation.
 */
export function nextInOrder(order: Order, progress: Progress): RolloutStep {
  const { atOnce, canaries, revert } = order.strategy;
  const { replaced, rest } = progress;
  const coming = replaced.filter(isComing).length;
  const good = replaced.filter(isGood).length;
  const bad = replaced.filter(isBad);
  const waiting = rest.filter((unit) => !isIdle(unit));
  const isSettled = coming === 0 && waiting.length === 0;
  // Excused failures alone do not fail a rollout, but some unit must prove the new version.
  const culprit =
    bad.find(({ name }) => mustRecover(order, name)) ??
    (isSettled && good === 0 ? bad[0] : undefined);
  if (culprit !== undefined) {
    return { type: "turn", phase: revert ? "reverting" : "failed", ...failureOf(culprit) };
  }
  if (isSettled && rest.length === 0) {
    const untested = good === 0 ? "no unit is running, so the new version is untested" : "";
    return end("done", [order.reason, untested, stillBad(bad)]);
  }
  if (canaries > 0 && coming === 0 && (good >= canaries || isSettled)) {
    const reason = `${good} of ${replaced.length + rest.length} units are updated and healthy`;
    return { type: "turn", phase: "paused", reason };
  }
  // Stopped units go last, so that one that is started meanwhile runs a proven version.
  if (isSettled) return replace(rest);
  const room = Math.min(atOnce, canaries > 0 ? canaries - good : atOnce) - coming;
  const down = waiting.filter(({ serving }) => !serving);
  if (down.length > 0) return replace(down.slice(0, Math.max(room, 0)));
  return replace(spare(waiting, room, progress, atOnce));
}

function backward(rollout: RolloutRecord, progress: Progress): RolloutStep {
  const { atOnce } = rollout.strategy;
  const { replaced, rest } = progress;
  // These cost no availability, so they wait for nothing.
  const down = rest.filter((unit) => !unit.serving || isBad(unit));
  if (down.length > 0) return replace(down);
  // A unit that was out of service on the previous version is not expected back.
  const excused = new Set(rollout.excused);
  const bad = replaced.filter(isBad);
  const isHopeless = rest.length === 0 && !replaced.some((unit) => isGood(unit) || isComing(unit));
  const culprit = bad.find(({ name }) =>
    isHopeless ? !excused.has(name) : mustRecover(rollout, name),
  );
  if (culprit !== undefined) {
    const { reason, ...failure } = failureOf(culprit);
    const cause = `the rollback stopped: ${reason} on the previous version`;
    return { ...end("failed", [rollout.reason, cause]), ...failure };
  }
  const coming = replaced.filter(isComing);
  const expected = coming.filter(({ name }) => !excused.has(name)).length;
  if (rest.length > 0) {
    const reliable = rest.filter(({ name }) => !excused.has(name));
    return replace(
      spare(reliable.length > 0 ? reliable : rest, atOnce - expected, progress, atOnce),
    );
  }
  if (expected > 0 || (coming.length > 0 && !replaced.some(isGood))) return WAIT;
  return end("reverted", [rollout.reason, stillBad(bad)]);
}

/**
 * Picks up to `room` of the serving candidates. The last serving unit is taken only if no other can
 * still replace it, or if `atOnce` asks for all units together.
 */
function spare(
  candidates: readonly Unit[],
  room: number,
  { replaced, rest }: Progress,
  atOnce: number,
): readonly Unit[] {
  const active = [...replaced, ...rest].filter((unit) => !isIdle(unit));
  const serving = active.filter((unit) => unit.serving).length;
  const mayTakeAll = !replaced.some(isComing) && (serving === 1 || atOnce >= active.length);
  return candidates.slice(0, Math.max(0, Math.min(room, mayTakeAll ? serving : serving - 1)));
}

function replace(units: readonly Unit[]): RolloutStep {
  return units.length === 0 ? WAIT : { type: "replace", units: units.map(({ name }) => name) };
}

function end(phase: RolloutRecord["phase"], notes: readonly string[]): Turn {
  return { type: "turn", phase, reason: notes.filter((note) => note !== "").join("; ") };
}

function stillBad([first, ...more]: readonly Unit[]): string {
  if (first === undefined) return "";
  const others = more.length > 0 ? ` and ${more.length} more` : "";
  return `still out of service: ${first.shown ?? first.name}${others}`;
}
