import { setMaxListeners } from "node:events";
import { join } from "node:path";
import { connect } from "@flotilla/kv/client";
import { waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../cluster/executables.js";
import { seededRandom } from "../process/random.js";
import { HistoryChecker, LEASED, marked } from "./check/history-checker.js";
import type { Violation } from "./check/violation.js";
import { kvTraffic } from "./clients/kv-traffic.js";
import { leaseTraffic } from "./clients/lease-traffic.js";
import { RegisterTraffic } from "./clients/register-traffic.js";
import { Session } from "./clients/session.js";
import { openClient, Pace, type Traffic } from "./clients/traffic.js";
import { Watchers } from "./clients/watch-traffic.js";
import { RobustCluster } from "./cluster/members.js";
import { nemesis, upkeep } from "./faults/nemesis.js";
import { ALL_KEYS, under } from "./model/operation.js";
import { Recorder } from "./report/recorder.js";

export interface RobustnessOptions {
  readonly seed: number;
  /**
   * The minimum duration. If the operations take longer, it is extended up to {@link LONGEST}
   * times.
   */
  readonly durationMs: number;
  /** The number of operations that should succeed. */
  readonly operations: number;
  /** Where data and logs go. */
  readonly directory: string;
  readonly command: readonly [string, ...string[]];
  /** False for Debian's etcd, which takes no disk faults. */
  readonly ours: boolean;
  /** Names of faults to draw from; all by default, none for an empty list. */
  readonly faults?: readonly string[] | undefined;
  readonly log?: (line: string) => void;
  /** Ends the run early and cleanly. */
  readonly signal?: AbortSignal;
}

export interface RobustnessReport {
  readonly violations: readonly Violation[];
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  readonly checked: number;
  readonly unchecked: number;
  readonly revisions: number;
  readonly watchEvents: number;
  readonly watchesResumed: number;
  readonly registers: number;
  readonly undecided: number;
  readonly faults: ReadonlyMap<string, number>;
  readonly longestGapMs: number;
  /** The duration of the whole run, including the final checks. */
  readonly seconds: number;
}

/** The module that makes members' disks fail. */
const PRELOAD = join(REPOSITORY, "apps/harness/dist/robustness-preload.js");
const SWEEP_MS = 100;
/** A run that is too slow for its operations ends after this multiple of its duration. */
const LONGEST = 1.7;
const PROGRESS_MS = 10_000;
/** The final time limit for watchers to catch up and for abandoned leases to expire. */
const END_MS = 45_000;

/**
 * Runs three members under faults, with every kind of client, and checks every response. The seed
 * determines the faults and operations, but not their interleaving. A violation ends the run early.
 */
export async function runRobustness(options: RobustnessOptions): Promise<RobustnessReport> {
  const { seed, durationMs, directory, command, ours, log = () => {} } = options;
  const now = (): number => performance.now();
  const begunAt = now();
  const stop = new AbortController();
  options.signal?.addEventListener("abort", () => stop.abort(), { once: true });
  const recorder = new Recorder({ now, log, onViolation: () => stop.abort() });
  const random = seededRandom(seed);
  const checker = new HistoryChecker({
    now,
    report: (violation) => recorder.violation(violation),
  });
  await using members = await RobustCluster.start({
    directory,
    command,
    ours,
    preload: PRELOAD,
    random: seededRandom(seed + 1),
    report: (violation) => recorder.violation(violation),
  });
  const sweeper = setInterval(() => {
    checker.sweep();
    const elapsedMs = now() - begunAt;
    const enough = recorder.ok >= options.operations || elapsedMs >= durationMs * LONGEST;
    if (elapsedMs >= durationMs && enough) stop.abort();
  }, SWEEP_MS);
  const pace = new Pace(options.operations, durationMs, now);
  const { endpoints } = members;
  const signal = stop.signal;
  const traffic: Traffic = { checker, recorder, endpoints, random, now, pace, signal };
  const watching = new AbortController();
  // Every client waits for these.
  setMaxListeners(0, signal, watching.signal);
  const watchers = new Watchers(traffic, watching.signal);
  const registers = ["a", "b", "c", "d"].map((name) => new RegisterTraffic(traffic, name));
  const progress = setInterval(() => log(line(recorder, checker, now() - begunAt)), PROGRESS_MS);
  try {
    watchers.start(12);
    const history = checker;
    const own = { random: seededRandom(seed + 2), recorder, signal, cluster: members, ours };
    await Promise.all([
      ...clients(traffic, registers),
      nemesis({ ...own, faults: options.faults, report: (one) => recorder.violation(one) }),
      upkeep({ members: members.members, random, signal, recorder, history }),
    ]);
    if (recorder.violations.length === 0) await finish(traffic, watchers, members);
    if (recorder.violations.length === 0) checker.finish();
  } finally {
    clearInterval(sweeper);
    clearInterval(progress);
    watching.abort();
    await watchers.end();
  }
  if (recorder.violations.length > 0) recorder.save(join(directory, "history.txt"));
  return {
    violations: recorder.violations,
    ok: recorder.ok,
    failed: recorder.failed,
    unknown: recorder.unknown,
    checked: checker.checked,
    unchecked: checker.unchecked,
    revisions: checker.newest,
    watchEvents: watchers.events,
    watchesResumed: watchers.resumed,
    registers: registers.reduce((sum, { linearizable }) => sum + linearizable, 0),
    undecided: registers.reduce((sum, { undecided }) => sum + undecided, 0),
    faults: recorder.faults,
    longestGapMs: recorder.longestGapMs,
    seconds: (now() - begunAt) / 1_000,
  };
}

/** Clients that know one member, and clients that know all. */
function clients(traffic: Traffic, registers: readonly RegisterTraffic[]): Promise<void>[] {
  const members = traffic.endpoints.map((_, i) => i);
  return [
    ...members.flatMap((i) => ["a", "b"].map((j) => kvTraffic(traffic, `kv-${i + 1}${j}`, i))),
    ...["a", "b", "c"].map((j) => kvTraffic(traffic, `kv-all-${j}`)),
    ...registers.map((one) => one.run()),
    ...members.map((i) => leaseTraffic(traffic, `lease-${i + 1}`, i)),
    ...[0, 1].map((j) => leaseTraffic(traffic, `lease-all-${j}`)),
  ];
}

/**
 * The final checks without faults: leases expire, watchers catch up, and all members have the same
 * data.
 */
async function finish(
  traffic: Traffic,
  watchers: Watchers,
  { members }: RobustCluster,
): Promise<void> {
  const { checker, recorder } = traffic;
  await using client = openClient(traffic);
  const session = new Session(traffic, "end", client);
  const timeout = { timeoutMs: END_MS, intervalMs: 250 };
  try {
    await waitFor(
      "leases that nobody keeps to expire",
      async () => {
        const { result } = await session.run(() => ({ type: "range", ...under(LEASED) }));
        return result?.type === "range" && result.kvs.every(({ lease }) => lease === "0");
      },
      timeout,
    );
  } catch (error) {
    recorder.violation({ guarantee: "lease: expires", what: String(error) });
  }
  await session.run((id) => ({ type: "put", key: "kv/0/0", value: marked(id, "end") }));
  try {
    await waitFor("watchers to tell everything", () => watchers.behind.length === 0, timeout);
  } catch (error) {
    const what = `${String(error)}: ${watchers.behind.join(", ")} (newest ${checker.newest})`;
    recorder.violation({ guarantee: "watch: reliable", what });
    return;
  }
  for (const [i] of members.entries()) {
    await using own = openClient(traffic, i);
    const call = await new Session(traffic, `end-${i + 1}`, own).run(() => ({
      type: "range",
      ...ALL_KEYS,
    }));
    if (call.outcome !== "ok") {
      const what = `member ${i + 1} answers nothing at the end: ${call.error}`;
      recorder.violation({ guarantee: "member: recovers", what });
    }
  }
  await compareHashes(traffic);
}

async function compareHashes({ checker, endpoints, recorder }: Traffic): Promise<void> {
  await using client = connect({ endpoints });
  const hashes: string[] = [];
  for (const endpoint of endpoints) {
    const { hash, compactRevision } = await client.hashKv(endpoint, checker.newest);
    hashes.push(`${hash} (compacted ${compactRevision})`);
  }
  if (new Set(hashes).size > 1) {
    const what = `HashKV at ${checker.newest}: ${hashes.join(", ")}`;
    recorder.violation({ guarantee: "kv: members equal", what });
  }
}

function line(recorder: Recorder, checker: HistoryChecker, elapsedMs: number): string {
  const { ok, unknown, failed, faults, longestGapMs } = recorder;
  const total = [...faults.values()].reduce((sum, count) => sum + count, 0);
  return (
    `${(elapsedMs / 1_000).toFixed(0)} s: ${ok} ok, ${unknown} unknown, ${failed} failed, ` +
    `revision ${checker.newest}, ${total} faults, longest gap ${(longestGapMs / 1_000).toFixed(1)} s`
  );
}

/** Counts of the faults of a run, as one line. */
export function faultsLine(faults: ReadonlyMap<string, number>): string {
  return [...faults].map(([name, count]) => `${name} ${count}`).join(", ");
}
