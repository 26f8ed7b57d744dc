import type { Scenario } from "../../src/testing/index.js";
import { faultFree } from "./fault-free.js";

/** A run that once revealed a problem, replayed unchanged. */
export interface KeptRun {
  readonly note: string;
  readonly seed: number;
  readonly seconds: number;
  readonly scenario: Scenario;
  /** The invariant that it must break; null when it must pass. */
  readonly breaks: string | null;
}

const deposing = { ...faultFree, crashEvery: 3_000, partitionEvery: 3_000, transferEvery: 2_000 };

function reading(readOnly: "lease" | "lease-based"): Scenario {
  const { member } = deposing;
  return { ...deposing, member: { ...member, config: { ...member.config, readOnly } } };
}

/** Seeds that failed, as scenarios of their own: what a seed draws changes with the simulator. */
export const KEPT_RUNS: readonly KeptRun[] = [
  {
    note: "etcd's lease-based reads are stale, whatever the clocks",
    seed: 17,
    seconds: 60,
    scenario: reading("lease-based"),
    breaks: "client history is linearizable",
  },
  {
    note: "reads under a lease are not",
    seed: 17,
    seconds: 60,
    scenario: reading("lease"),
    breaks: null,
  },
  {
    note: "a member that was wiped comes back under its old ID (etcd #20269)",
    seed: 1,
    seconds: 30,
    scenario: { ...faultFree, wipeEvery: 4_000, crashEvery: 5_000, reuseIds: true },
    breaks: "what is durable never goes back",
  },
  {
    note: "the second voter of two takes one entry a message, a thousand behind: slow is not stuck",
    seed: 3,
    seconds: 120,
    scenario: {
      ...faultFree,
      voters: 1,
      spares: 1,
      churnEvery: 20_000,
      member: {
        ...faultFree.member,
        config: {
          electionTick: 5,
          heartbeatTick: 2,
          asyncStorageWrites: true,
          maxSizePerMsg: 0,
          maxInflightMsgs: 1,
        },
        maxWrite: 200,
        keepEntries: 100,
      },
    },
    breaks: null,
  },
];
