import type { GroupStatus, Member } from "@flotilla/raft/node";
import { KvError } from "../../api/errors.js";
import { attributesOf } from "../member-record.js";

/** Of the leader's log a learner must have this part before it is promoted; etcd's. */
const READY_PART = 0.9;

/**
 * etcd's `--strict-reconfig-check`: refuses changes of membership after which there would be no quorum
 * of members that have started. A member has started once its name is known; who asks (`self`) has.
 * All throw KvError `not-enough-started`.
 */
export class ReconfigurationCheck {
  readonly #voters: readonly Member[];
  readonly #self: number;

  constructor(members: readonly Member[], self: number) {
    this.#voters = members.filter(({ learner }) => !learner);
    this.#self = self;
  }

  /** For one more voter, which has not started. */
  add(): void {
    const started = this.#started(this.#voters);
    // How a cluster of one is made whole again: it may always get a second.
    if (started === 1 && this.#voters.length === 1) return;
    requireQuorum(started, this.#voters.length + 1);
  }

  remove(id: number): void {
    const left = this.#voters.filter((one) => one.id !== id);
    requireQuorum(this.#started(left), left.length);
  }

  /** For a learner that becomes a voter: it runs, for it has the log. */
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

/** The voters that the leader has not heard from since its last look at its quorum; empty on others. */
export function silentVoters({ id, confState, progress }: GroupStatus): number[] {
  return confState.voters.filter(
    (voter) => voter !== id && progress?.get(voter)?.recentActive === false,
  );
}

/** Whether one more voter, which does not answer yet, leaves a quorum of those that do. */
export function mayAdd(voters: readonly number[], silent: readonly number[]): boolean {
  // How a cluster of one is made whole again: it may always get a second.
  if (voters.length === 1) return true;
  return voters.length - silent.length >= 1 + Math.floor((voters.length + 1) / 2);
}

/**
 * Whether a voter can be removed without losing the quorum of those that answer: one that is silent
 * can, another only if enough are left.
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
