import { parseWindow, untilWindow } from "./window.js";

/** The metadata key that names a machine's channel. */
export const CHANNEL_KEY = "update-channel";
/** The channel of a machine without that key. */
export const DEFAULT_CHANNEL = "stable";

/** The machines that a rollout updates, and its pace. */
export interface RolloutPolicy {
  readonly channel: string;
  /** Metadata that a machine must have. */
  readonly selector: Readonly<Record<string, string>>;
  /** A metadata key. All machines with one value finish before those with the next value begin. */
  readonly groupBy?: string;
  /** The number of machines that must succeed before any other begins. */
  readonly canaries: number;
  /** The maximum number of machines that update at once. */
  readonly concurrency: number;
  /** A machine begins only within one of these windows, if there are any. See `parseWindow`. */
  readonly windows: readonly string[];
  /** The longest time for one machine, in milliseconds. */
  readonly timeoutMs: number;
}

/** A machine as the policy sees it. */
export interface RolloutMachine {
  readonly id: string;
  readonly name: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly isUp: boolean;
  /** It is restarting or has a release on trial, for whatever reason. */
  readonly isBusy: boolean;
  /** It votes in the store. */
  readonly isVoter: boolean;
  /** It goes last in its group, to avoid needless elections. */
  readonly isLeader: boolean;
  /** `excluded` means that it cannot or need not take the release. */
  readonly progress: "pending" | "done" | "failed" | "excluded";
  /** The reason for `failed` or `excluded`. */
  readonly reason?: string;
}

/** Permission for one machine to update. It is valid until it has an outcome. */
export interface Turn {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** `lost` means that the machine went down and did not return in time. */
  readonly outcome?: "done" | "failed" | "lost";
}

/** A `done` rollout still updates machines that return or join. `paused` and `failed` begin nothing. */
export type RolloutPhase = "running" | "paused" | "failed" | "done";

/** The input of {@link planRollout}. */
export interface RolloutSituation {
  readonly policy: RolloutPolicy;
  readonly phase: RolloutPhase;
  readonly reason: string;
  /** The latest turn of each machine, by ID. */
  readonly turns: Readonly<Record<string, Turn>>;
  /** All machines, including those that the policy does not select. */
  readonly machines: readonly RolloutMachine[];
  /** The number of voters in the store, including those that are down. 0 for an external store. */
  readonly voters: number;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** The result of {@link planRollout}. Store it before acting on it. */
export interface RolloutPlan {
  readonly phase: RolloutPhase;
  /** The cause of a failure or of a wait, or "". */
  readonly reason: string;
  /** The machines that get a turn now. */
  readonly begin: readonly string[];
  /** The turns that end now. */
  readonly outcomes: Readonly<Record<string, NonNullable<Turn["outcome"]>>>;
}

/** Whether a machine with this metadata takes part in a rollout. */
export function isSelected(
  { channel, selector }: Pick<RolloutPolicy, "channel" | "selector">,
  metadata: RolloutMachine["metadata"],
): boolean {
  if ((metadata[CHANNEL_KEY] ?? DEFAULT_CHANNEL) !== channel) return false;
  return Object.entries(selector).every(([key, value]) => metadata[key] === value);
}

/** Decides the next step of a rollout. It is pure: call it after every change, and as time passes. */
export function planRollout(situation: RolloutSituation): RolloutPlan {
  const { policy, phase, reason, turns, machines, now } = situation;
  const { outcomes, failure } = endTurns(situation);
  const stopped = { begin: [], outcomes };
  if (phase === "failed") return { ...stopped, phase, reason };
  if (failure !== undefined) return { ...stopped, phase: "failed", reason: failure };
  if (phase === "paused") return { ...stopped, phase, reason };

  const outcomeOf = (id: string): Turn["outcome"] => outcomes[id] ?? turns[id]?.outcome;
  const hasTurn = ({ id }: RolloutMachine): boolean => id in turns && outcomeOf(id) === undefined;
  const active = machines.filter((one) => hasTurn(one) || (one.isUp && one.isBusy));
  const isWanted = ({ progress, metadata }: RolloutMachine): boolean =>
    progress === "pending" && isSelected(policy, metadata);
  const waiting = machines.filter((one) => isWanted(one) && one.isUp && !active.includes(one));
  // A machine that reboots during its turn has no metadata that the policy could select.
  const underWay = active.filter((one) => hasTurn(one) || isWanted(one));
  if (waiting.length + underWay.length === 0) return { ...stopped, phase: "done", reason: "" };
  const running = { ...stopped, phase: "running" as const, reason: "" };
  if (waiting.length === 0) return running;
  if (untilWindow(policy.windows.map(parseWindow), now) > 0) {
    return { ...running, reason: "waiting for a maintenance window" };
  }

  const proven = Object.keys(turns).filter((id) => outcomeOf(id) === "done").length;
  const unproven = policy.canaries - proven;
  const limit = unproven > 0 ? Math.min(unproven, policy.concurrency) : policy.concurrency;
  const begin: string[] = [];
  for (const machine of candidates(policy, waiting, underWay)) {
    if (active.length >= limit) break;
    if (!keepsQuorum(machine, active, situation)) continue;
    begin.push(machine.id);
    active.push(machine);
  }
  if (active.length > 0) return { ...running, begin };
  return {
    ...running,
    reason: "waiting for a voter that is down: the store would lose its quorum",
  };
}

function endTurns({ policy, turns, machines, now }: RolloutSituation): {
  readonly outcomes: RolloutPlan["outcomes"];
  readonly failure: string | undefined;
} {
  const outcomes: Record<string, NonNullable<Turn["outcome"]>> = {};
  const byId = new Map(machines.map((machine) => [machine.id, machine]));
  const failed = machines.find((one) => one.progress === "failed" && one.id in turns);
  let failure = failed && `${failed.name}: ${failed.reason}`;
  const proven = Object.values(turns).filter(({ outcome }) => outcome === "done").length;
  let isOneLost = machines.some(({ id, isUp }) => !isUp && turns[id]?.outcome === "lost");
  for (const [id, { at, outcome }] of Object.entries(turns)) {
    if (outcome !== undefined) continue;
    const machine = byId.get(id);
    if (machine === undefined || machine.progress === "excluded") outcomes[id] = "lost";
    else if (machine.progress !== "pending") outcomes[id] = machine.progress;
    else if (now - at < policy.timeoutMs) continue;
    else if (machine.isUp) {
      outcomes[id] = "failed";
      failure ??= `${machine.name}: the update did not finish in time`;
    } else {
      outcomes[id] = "lost";
      // The release may be the cause, unless this is a single case and the canaries are fine.
      if (isOneLost || proven < policy.canaries) {
        failure ??= `${machine.name}: it went down during the update and has not returned`;
      }
      isOneLost = true;
    }
  }
  return { outcomes, failure };
}

/** The waiting machines of the group whose turn it is, in order: workers, voters, the leader. */
function candidates(
  { groupBy }: RolloutPolicy,
  waiting: readonly RolloutMachine[],
  underWay: readonly RolloutMachine[],
): RolloutMachine[] {
  const groupOf = ({ metadata }: RolloutMachine): string =>
    groupBy !== undefined && Object.hasOwn(metadata, groupBy) ? (metadata[groupBy] ?? "") : "";
  const [group] = (underWay.length > 0 ? underWay : waiting).map(groupOf).sort();
  const rank = ({ isVoter, isLeader }: RolloutMachine): number => (isLeader ? 2 : Number(isVoter));
  return waiting
    .filter((machine) => groupOf(machine) === group)
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, "en"));
}

function keepsQuorum(
  machine: RolloutMachine,
  active: readonly RolloutMachine[],
  { machines, voters }: RolloutSituation,
): boolean {
  const isVoterActive = active.some(({ isVoter }) => isVoter);
  const available = machines.filter(({ isVoter, isUp }) => isVoter && isUp).length;
  // One or two voters have no quorum while one restarts. A trial elsewhere could fail because of that.
  if (voters <= 2) {
    return machine.isVoter ? active.length === 0 && available === voters : !isVoterActive;
  }
  return !machine.isVoter || (!isVoterActive && available - 1 > voters / 2);
}
