import { isWanted, type Seat } from "./seats.js";

/** The store as its leader sees it. */
export interface StoreSnapshot {
  readonly seats: readonly Seat[];
  readonly leader: bigint;
  /** The members that respond and have nearly all of the log, including the leader. */
  readonly inSync: ReadonlySet<bigint>;
  /** IDs of the machines whose daemons currently run a store member. */
  readonly runningManagers: ReadonlySet<string>;
}

/** One step towards the wanted membership. All of a `voters` change is committed together. */
export type StoreChange =
  | { readonly type: "voters"; readonly promote: bigint[]; readonly demote: bigint[] }
  | { readonly type: "transfer"; readonly to: bigint }
  | { readonly type: "remove"; readonly id: bigint };

/**
 * Returns the members that should vote, or undefined if they would not have a quorum.
 *
 * Every manager that has caught up votes, unless there are exactly two. Two voters stop when either
 * fails, so one of them stays a learner.
 */
export function wantedVoters({
  seats,
  leader,
  inSync,
}: Omit<StoreSnapshot, "runningManagers">): Seat[] | undefined {
  const isReady = (seat: Seat): boolean =>
    seat.machine !== undefined && seat.started && inSync.has(seat.id);
  let voters = seats.filter((seat) => isWanted(seat) && (seat.voter || isReady(seat)));
  if (voters.length === 2 && voters.every(({ machine }) => machine !== undefined)) {
    const rank = ({ id, voter }: Seat): number =>
      !inSync.has(id) ? 3 : id === leader ? 0 : voter ? 1 : 2;
    voters = voters.sort((a, b) => rank(a) - rank(b)).slice(0, 1);
  }
  const responding = voters.filter(({ id }) => inSync.has(id));
  return responding.length * 2 > voters.length ? voters : undefined;
}

/** Tells whether these seats need no change, whichever members lead or have caught up. */
export function areSettled(seats: readonly Seat[]): boolean {
  return seats.length !== 2 && seats.every((seat) => seat.voter && isWanted(seat));
}

/** Returns the next change that the leader should make, if any. */
export function nextChange(situation: StoreSnapshot): StoreChange | undefined {
  const { seats, leader, inSync, runningManagers } = situation;
  const voters = wantedVoters(situation);
  if (voters === undefined) return undefined;
  const promote = voters.filter(({ voter }) => !voter).map(({ id }) => id);
  if (!voters.some(({ id }) => id === leader)) {
    // The leader cannot demote itself. Its successor must have a vote first.
    const successor = voters.find(({ id, voter }) => voter && inSync.has(id));
    if (successor !== undefined) return { type: "transfer", to: successor.id };
    return { type: "voters", promote, demote: [] };
  }
  const demote = seats.filter((seat) => seat.voter && !voters.includes(seat)).map(({ id }) => id);
  if (promote.length + demote.length > 0) return { type: "voters", promote, demote };
  // A demoted machine needs its learner until it has restarted as a worker.
  const left = seats.find(
    (seat) =>
      !isWanted(seat) &&
      (seat.machine?.record.removed || !runningManagers.has(seat.machine?.id ?? "")),
  );
  return left && { type: "remove", id: left.id };
}
