import { KvError } from "@flotilla/kv-client";
import type { GroupStatus, Member } from "@flotilla/raft/node";
import { attributesOf } from "../member-record.js";

/** Fraction of the leader's log that a learner needs before promotion, as in etcd. */
const READY_PART = 0.9;

/**
 * Implements etcd's `--strict-reconfig-check`: rejects membership changes that would leave no
 * quorum of started members. A member counts as started if it has a name or is `self`. All checks
 * throw KvError `not-enough-started`.
 */
export class ReconfigurationCheck {
  readonly #voters: readonly Member[];
  readonly #self: number;

  constructor(members: readonly Member[], self: number) {
    this.#voters = members.filter(({ learner }) => !learner);
    this.#self = self;
  }

  /** Checks the addition of a voter that has not started yet. */
  add(): void {
    const started = this.#started(this.#voters);
    // A single member may always add a second, so that a cluster can be rebuilt.
    if (started === 1 && this.#voters.length === 1) return;
    requireQuorum(started, this.#voters.length + 1);
  }

  remove(id: number): void {
    const left = this.#voters.filter((one) => one.id !== id);
    requireQuorum(this.#started(left), left.length);
  }

  /** Checks a promotion. The learner counts as started, because it has the log. */
  promote(): void {
    requireQuorum(this.#started(this.#voters) + 1, this.#voters.length + 1);
  }

  #started(members: readonly Member[]): number {
    return members.filter((one) => one.id === this.#self || attributesOf(one).name !== "").length;
  }
}

function requireQuorum(started: number, members: number): void {
  if (started < Math.floor(members / 2) + 1) throw new KvError("not-enough-started");
}

/**
 * Returns the voters that the leader has not heard from since its last quorum check. Empty on a
 * follower.
 */
export function silentVoters({ id, confState, progress }: GroupStatus): number[] {
  return confState.voters.filter(
    (voter) => voter !== id && progress?.get(voter)?.recentActive === false,
  );
}

/** Whether the responsive voters still form a quorum after adding one that is not running yet. */
export function mayAdd(voters: readonly number[], silent: readonly number[]): boolean {
  // A single member may always add a second, so that a cluster can be rebuilt.
  if (voters.length === 1) return true;
  return voters.length - silent.length >= 1 + Math.floor((voters.length + 1) / 2);
}

/**
 * Whether the responsive voters still form a quorum without `id`. A silent voter can always be
 * removed.
 */
export function mayRemove(
  id: number,
  voters: readonly number[],
  silent: readonly number[],
): boolean {
  if (silent.includes(id)) return true;
  const active = voters.length - silent.length;
  return active - 1 >= 1 + Math.floor((voters.length - 1) / 2);
}

/** On the leader: itself and the members that it has heard from recently and that are in sync. */
export function membersInSync(status: GroupStatus): number[] {
  const others = [...(status.progress ?? [])].filter(
    ([id, { recentActive }]) => id !== status.id && recentActive && isInSync(status, id),
  );
  return [status.id, ...others.map(([id]) => id)];
}

/** Whether a learner has nearly all of the leader's log. Throws `not-leader` where that is not known. */
export function isInSync({ progress, lastIndex }: GroupStatus, learner: number): boolean {
  if (progress === undefined || progress.size === 0) throw new KvError("not-leader");
  const known = progress.get(learner);
  return known !== undefined && known.match > 0 && known.match >= lastIndex * READY_PART;
}
