import type { Records } from "../../../state/records.js";
import { timeOfId } from "../copies.js";
import type { VolumeMove } from "../placement.js";

/** The facts that decide how a move continues. */
export interface MoveFacts {
  isUp(machine: string): boolean;
  /** Returns the record of a volume's new copy on the target machine. */
  newCopy(volume: VolumeMove["volumes"][number]): Records["volumeCopy"] | undefined;
  /** No unit that uses the data is placed or loaded anywhere. */
  readonly unitsHaveStopped: boolean;
  /** The same for the units that stop first. */
  readonly workersHaveStopped?: boolean;
  /**
   * Present while a conversion warms. It is `due` once it is precopied and a unit asks for its snapshots,
   * and `unwanted` if the rollout that asked for them has ended before that.
   */
  readonly conversion?: "early" | "due" | "unwanted" | undefined;
  /** Why the target cannot start one of the units, which are still running. */
  readonly refusal?: string | undefined;
  /** The move warms only for precopies, and all of them are made. */
  readonly isPrecopied?: boolean;
}

/** The next step of a move. */
export type MoveStep =
  | { readonly type: "wait" | "switch" }
  /** Ends the warming, lets the units after the workers stop, or forgets a move that has stopped none. */
  | { readonly type: "stop-units" | "stop-rest" | "withdraw" }
  | { readonly type: "fail"; readonly reason: string };

/**
 * Decides the next step of a move. Until `switch`, the old copy is untouched and remains the valid one,
 * so failing is always safe. A machine reports a fetched copy only after it has verified it.
 */
export function nextStep(move: VolumeMove, facts: MoveFacts): MoveStep {
  const { to, volumes, warming, stopsFirst } = move;
  if (!facts.isUp(to)) return { type: "fail", reason: "the target machine went down" };
  if (facts.refusal !== undefined) return { type: "fail", reason: facts.refusal };
  let isComplete = facts.unitsHaveStopped && !warming;
  for (const volume of volumes) {
    const { name, previous, fetch } = volume;
    const copy = facts.newCopy(volume);
    const problem = copy?.error ?? (copy?.discard ? "its new copy was removed" : undefined);
    if (problem !== undefined) return { type: "fail", reason: `volume ${name}: ${problem}` };
    if (!fetch || copy !== undefined) continue;
    if (previous !== undefined && !facts.isUp(previous.machine)) {
      return { type: "fail", reason: `the machine that has volume ${name} went down` };
    }
    isComplete = false;
  }
  if (isComplete) return { type: "switch" };
  if (facts.conversion === "due" || facts.isPrecopied) return { type: "stop-units" };
  if (facts.conversion === "unwanted") return { type: "withdraw" };
  return { type: !warming && stopsFirst && facts.workersHaveStopped ? "stop-rest" : "wait" };
}

/**
 * Returns a volume's record after the switch to a new copy, in a new epoch. If the copy was made from
 * the standby snapshot `base`, the former machine has that too, and becomes the standby.
 */
export function switchedHome(
  known: Records["volume"] | undefined,
  { to, failover, volumes }: VolumeMove,
  copy: { readonly id: string; readonly machineName: string; readonly base: string | undefined },
  now: number,
): Records["volume"] {
  const { id, machineName, base: snapshot } = copy;
  if (known === undefined) return { machine: to, machineName, id };
  const { standby, base: _base, origin = known.id, ...kept } = known;
  const from = known.machine;
  const home: Records["volume"] = { ...kept, machine: to, machineName, id };
  home.epoch = (known.epoch ?? 0) + 1;
  const { fetch, previous } = volumes.find((one) => one.id === id) ?? {};
  if (fetch && failover === undefined) home.origin = origin;
  if (!fetch && previous === undefined) home.replacedIn = home.epoch;
  if (standby !== undefined) {
    const { machine: former, ...settings } = standby;
    const machine = snapshot === undefined ? former : from;
    home.standby = { ...settings, ...(machine !== undefined && machine !== to && { machine }) };
    if (snapshot !== undefined) home.base = { copy: id, machine: from, snapshot };
  }
  if (failover !== undefined) {
    const { snapshot: named, ...loss } = failover;
    // After a restore of the store, the standby has a newer snapshot than the one that was named.
    if (snapshot !== undefined && snapshot !== named) {
      loss.snapshotAt = timeOfId(snapshot);
      loss.lossMs = Math.max(0, now - loss.snapshotAt);
    }
    home.failovers = [{ ...loss, at: now, from, to }, ...(known.failovers ?? [])];
  }
  return home;
}
