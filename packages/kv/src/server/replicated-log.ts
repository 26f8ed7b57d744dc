import type { Command, CommandResult } from "@flotilla/kv-client/internal";
import type { GroupStatus, Member, MembershipOptions } from "@flotilla/raft/node";

/**
 * The consensus interface that the services use. `RaftGroup` implements it. Methods reject with
 * RaftError, which {@link toKvError} converts to etcd's errors.
 */
export interface ReplicatedLog {
  /** Resolves with the command's result once it is applied here. */
  propose(
    command: Command,
    options?: {
      readonly signal?: AbortSignal;
      readonly onlyAsLeader?: boolean;
      readonly term?: number;
    },
  ): Promise<CommandResult>;
  /** Resolves once everything committed before the call is applied here (ReadIndex, batched). */
  readBarrier(options?: { readonly signal?: AbortSignal }): Promise<unknown>;
  readonly isLeader: boolean;
  status(): GroupStatus;
  members(): readonly Member[];
  addMember(member: Omit<Member, "learner">, options?: MembershipOptions): Promise<unknown>;
  addLearner(member: Omit<Member, "learner">, options?: MembershipOptions): Promise<unknown>;
  promote(id: number, options?: MembershipOptions): Promise<unknown>;
  removeMember(id: number, options?: MembershipOptions): Promise<unknown>;
  updateMember(member: Omit<Member, "learner">, options?: MembershipOptions): Promise<unknown>;
  transferLeadership(to: number): Promise<unknown>;
}
