import type { MemberOptions } from "../group/member.js";
import type { NetworkFaults } from "../group/network.js";

/** Mean virtual milliseconds between faults of each kind. 0 disables that kind. */
export interface FaultRates {
  readonly crashEvery: number;
  readonly partitionEvery: number;
  /** A member stalls temporarily. */
  readonly pauseEvery: number;
  /** Members are added, removed, promoted and demoted. */
  readonly churnEvery: number;
  /** Leadership is handed over, forgotten or claimed. */
  readonly transferEvery: number;
  /** An fsync fails: the member stops at once, and comes back with what was durable. */
  readonly syncErrorEvery: number;
  /** A disk fills temporarily. Its member rejects proposals and transfers leadership. */
  readonly diskFullEvery: number;
  /**
   * A stopped member's disk is corrupted, if the group can tolerate that. Only with "bytes" disks.
   */
  readonly rotEvery: number;
  /** A member loses its data and is replaced, if the group can tolerate that. */
  readonly wipeEvery: number;
  /** A member is stopped, and started as the next version. */
  readonly upgradeEvery: number;
}

/** The parameters of a run. Any that are not set are derived from the seed. */
export interface Scenario extends FaultRates {
  /** Number of initial voters. */
  readonly voters: number;
  /** Members that may join later. */
  readonly spares: number;
  /** Virtual milliseconds between ticks; each member's clock is off by up to `drift` of it. */
  readonly tickMs: number;
  readonly drift: number;
  readonly member: Omit<MemberOptions, "id">;
  /** Priorities in member ID order, repeated as needed. Empty for none. */
  readonly priorities: readonly number[];
  readonly network: NetworkFaults;
  /** Messages are handed over as they are, or as bytes through the codec of the real transport. */
  readonly wire: "objects" | "bytes";
  /**
   * A member that lost its data returns under its old ID. This is unsafe in any Raft and is never
   * chosen randomly. It exists to show that the checks detect it.
   */
  readonly reuseIds: boolean;
  /** In a shrunk run, the numbers of the faults to inject. Null injects all. */
  readonly onlyFaults: readonly number[] | null;
  /** Mean virtual milliseconds between client operations. */
  readonly operationEvery: number;
  readonly operationTimeout: number;
  readonly keys: number;
  readonly readShare: number;
}
