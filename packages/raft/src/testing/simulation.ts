import { FaultSchedule } from "./faults/schedule.js";
import { type CoreBuild, THIS_BUILD } from "./group/core-build.js";
import { allMembers, SimulatedGroup } from "./group/group.js";
import { violated } from "./invariants/violation.js";
import { Random } from "./random.js";
import { drawScenario } from "./scenario/draw.js";
import type { Scenario } from "./scenario/scenario.js";

/** One run of the simulator. */
export interface SimulationOptions {
  /** Decides everything: the scenario, the faults, the clients. */
  readonly seed: number;
  /** Virtual seconds with faults, before all is healed. Default 120. */
  readonly seconds?: number;
  /** Sets parts of the scenario that the seed would draw. */
  readonly scenario?: Partial<Scenario>;
  /**
   * Versions of the core that members run, the oldest first: all start as the first, and
   * `upgradeEvery` moves them one by one to the next. This package's own by default.
   */
  readonly builds?: readonly CoreBuild[];
  /** Receives one line per event; see {@link TraceEvent}. Equal seeds give equal lines. */
  readonly trace?: (line: string) => void;
}

/** Statistics of a run. */
export interface SimulationReport {
  readonly seed: number;
  readonly virtualSeconds: number;
  readonly events: number;
  readonly messages: number;
  readonly lostMessages: number;
  /** Number of scheduled faults, including those skipped by `Scenario.onlyFaults`. */
  readonly faults: number;
  /**
   * Client operations that completed, had an unknown outcome, or were rejected for lack of a
   * leader.
   */
  readonly operations: number;
  readonly unknownOperations: number;
  readonly refusedOperations: number;
  readonly lastCommitted: number;
  readonly lastTerm: number;
  /**
   * True if the run ended without progress in one of two states that etcd-io/raft can also reach.
   *
   * - A leader crashed just after removing half of the voters. Only the removed members know that
   *   the change is committed, and the rest still need a vote from one with a longer log.
   * - Without `preVote` and `checkQuorum`, a member that missed its removal raised a learner's term
   *   above the leader's, so the learner ignores the leader.
   */
  readonly stuck: boolean;
}

/** Virtual seconds without progress after which a healed group has failed. */
const CONVERGE_SECONDS = 120;
/** The overall limit, even with progress. Catching up at one entry per message can be slow. */
const CONVERGE_SECONDS_MAX = 3_600;
/** Virtual seconds after which clients slow down, so that a slow group can clear its backlog. */
const HOLD_BACK_SECONDS = 5;
const HELD_BACK_EVERY_MS = 1_000;

/**
 * Runs a deterministic simulation with crashes, partitions, message faults, disk faults, stalls,
 * upgrades and membership changes. It checks Raft's invariants after every event. Finally it heals
 * all faults and waits until the group converges and serves requests.
 *
 * Throws an {@link InvariantViolation}, or any error from the core.
 *
 * @example
 * ```ts
 * import { simulate } from "@flotilla/raft/testing";
 * const report = simulate({ seed: 1, seconds: 60 });
 * console.log(report.operations, "operations in", report.virtualSeconds, "virtual seconds");
 * ```
 */
export function simulate(options: SimulationOptions): SimulationReport {
  const { seed, seconds = 120, trace, builds = [THIS_BUILD] } = options;
  const random = new Random(seed);
  const scenario: Scenario = { ...drawScenario(random.fork()), ...options.scenario };
  const group = new SimulatedGroup(random, scenario, builds, trace ?? null);
  const faults = new FaultSchedule(group, random.fork(), scenario);
  group.clients.start(scenario.operationEvery);
  group.queue.runUntil(seconds * 1000);
  faults.heal();
  const converged = converge(group, faults);
  group.clients.stop();
  group.clients.check();
  return report(seed, group, faults, !converged);
}

/**
 * The scenario that a seed draws.
 *
 * @example
 * ```ts
 * const { voters, crashEvery } = scenarioOf(7);
 * ```
 */
export function scenarioOf(seed: number): Scenario {
  return drawScenario(new Random(seed).fork());
}

/**
 * Waits until clients are served and every configured member has applied the recent commits.
 * Returns false if the group is stuck as described at `SimulationReport.stuck`.
 */
function converge(group: SimulatedGroup, faults: FaultSchedule): boolean {
  const { queue, clients } = group;
  const began = queue.now;
  const { completed } = clients;
  let best = -1;
  let improved = began;
  let nudged = false;
  while (
    queue.now < improved + CONVERGE_SECONDS * 1000 &&
    queue.now < began + CONVERGE_SECONDS_MAX * 1000
  ) {
    const { lastCommitted } = group.invariants;
    queue.runUntil(queue.now + 1000);
    // Heal again, because a pending configuration change may have been committed.
    faults.heal();
    if (clients.completed > completed && caughtUp(group, lastCommitted)) return true;
    if (queue.now >= began + HOLD_BACK_SECONDS * 1000) clients.start(HELD_BACK_EVERY_MS);
    const reached = slowest(group);
    if (reached > best) {
      best = reached;
      improved = queue.now;
    }
    if (!nudged && queue.now >= improved + CONVERGE_SECONDS * 500) {
      nudged = true;
      nudge(group);
    }
  }
  if (group.leader() === null && hasMemberWithStaleConfig(group)) return false;
  if (hasLearnerAheadInTerm(group)) return false;
  violated("a healed group serves", describeMembers(group));
}

/** Returns a measure of the slowest member's progress. */
function slowest({ confState, members }: SimulatedGroup): number {
  const reached = allMembers(confState).map((id) => {
    const { storage, appliedIndex } = members.get(id)!;
    return storage.lastIndex() + appliedIndex;
  });
  return Math.min(...reached);
}

/**
 * Restarts the leader to force an election. Without `preVote` and `checkQuorum`, a learner with a
 * higher term silently ignores its leader until then.
 */
function nudge(group: SimulatedGroup): void {
  const { preVote, checkQuorum } = group.config;
  if (preVote || checkQuorum) return;
  const leader = group.leader();
  if (leader === null) return;
  group.stop(leader);
  group.start(leader);
}

function hasMemberWithStaleConfig({ confState, confIndex, members }: SimulatedGroup): boolean {
  return allMembers(confState).some((id) => {
    const { lost, appliedIndex } = members.get(id)!;
    return !lost && appliedIndex < confIndex;
  });
}

/** True if a learner's term is still above the leader's, even after `nudge`. */
function hasLearnerAheadInTerm(group: SimulatedGroup): boolean {
  const { preVote, checkQuorum } = group.config;
  const term = group.leader()?.node?.basicStatus().term;
  if (preVote || checkQuorum || term === undefined) return false;
  return group.confState.learners.some((id) => group.members.get(id)!.hardState.term > term);
}

function describeMembers(group: SimulatedGroup): string {
  const lines = [...group.members.values()].map(({ id, node, lost }) => {
    if (node === null) return `${id}: ${lost ? "lost" : "down"}`;
    const { progress, ...status } = node.status();
    return `${id}: ${JSON.stringify({ ...status, progress: [...progress] })}`;
  });
  return lines.join("\n");
}

/** True when all members are up and have applied what was committed a while ago. */
function caughtUp(group: SimulatedGroup, committed: number): boolean {
  if (group.leader() === null) return false;
  return allMembers(group.confState).every((id) => {
    const member = group.members.get(id)!;
    return member.node !== null && member.appliedIndex >= committed;
  });
}

function report(
  seed: number,
  group: SimulatedGroup,
  faults: FaultSchedule,
  stuck: boolean,
): SimulationReport {
  const { queue, network, clients, invariants } = group;
  const terms = [...group.members.values()].map((member) => member.hardState.term);
  return {
    seed,
    virtualSeconds: queue.now / 1000,
    events: queue.count,
    messages: network.sent,
    lostMessages: network.lost,
    faults: faults.count,
    operations: clients.completed,
    unknownOperations: clients.unknown,
    refusedOperations: clients.refused,
    lastCommitted: invariants.lastCommitted,
    lastTerm: Math.max(...terms),
    stuck,
  };
}
