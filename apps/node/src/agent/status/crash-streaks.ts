import type { UnitStatus } from "@flotilla/supervisor";
import { failureCauseOf } from "../../state/readiness.js";
import type { StateRecord } from "../../state/records.js";
import { afterCrash, type CrashSeries, isLoop, LOOP, STARTED_MS } from "./crash-series.js";
import { isPaused } from "./judge-readiness.js";

type Crashes = NonNullable<StateRecord["crashes"]>;

/** What a unit's earlier runs say about it. */
export interface CrashHistory {
  /** Present after consecutive crashes, however long the unit has been up since. */
  readonly crashes: Crashes | undefined;
  /** Present if the latest of them were a loop: how long a run must last to end it. */
  readonly loopSettleMs: number | undefined;
  /** Its latest run has just ended cleanly after a successful start. That ends any loop. */
  readonly hasEndedCleanly: boolean;
}

/** A run of this length is long. */
const LONG_MS = 600_000;
/** A crash after a run of this length is an incident of its own, such as one during a nightly backup. */
const UNRELATED_MS = 12 * 3_600_000;
/** The crashes that make a streak. Two that are hours apart can be a coincidence. */
const STREAK_MIN = { quick: 2, slow: 3 } as const;

const NONE: Crashes = { count: 0, settleMs: 0 };

/** They are counted apart, so that a few failed starts after one long run do not count as a loop for hours. */
interface Streaks {
  /** The crashes since the latest long run, including the one that ended it. */
  readonly quick: Crashes;
  /** The crashes that ended long runs. */
  readonly slow: Crashes;
}

const NO_STREAKS: Streaks = { quick: NONE, slow: NONE };

interface Exit {
  readonly at: number;
  readonly isClean: boolean;
  /** False if the machine could not set up the run, as without a mount. That is no crash. */
  readonly wasSetUp: boolean;
}

interface Known {
  readonly hash: string;
  readonly restarts: number;
  /** The start of the latest run, in milliseconds since the epoch. */
  readonly startedAt: number | undefined;
  /** The end of that run, if the pause after it was seen. */
  readonly exit?: Exit | undefined;
  readonly streaks: Streaks;
  readonly series: CrashSeries | undefined;
}

/**
 * Counts the consecutive crashes of this machine's units, and says how long each must stay up to count
 * as working again: twice as long as its longest run among them, and 10 s more. A program that exits at
 * once until its database is up thus recovers quickly, and one that crashes every minute never does.
 */
export class CrashStreaks {
  readonly #publishedOf: (unit: string) => StateRecord | undefined;
  readonly #known = new Map<string, Known>();

  /** `publishedOf` returns the state that this machine has published, which may be the previous daemon's. */
  constructor(publishedOf: (unit: string) => StateRecord | undefined) {
    this.#publishedOf = publishedOf;
  }

  /** Takes note of a unit's status, and returns its history. */
  observe(status: UnitStatus, hash: string): CrashHistory {
    const { name, restarts, startedAt } = status;
    const before = this.#known.get(name) ?? this.#published(name);

    // A new file and a start by a command both begin afresh.
    const isContinued = before?.hash === hash && restarts >= before.restarts;
    const streaks = isContinued ? extended(before, status) : NO_STREAKS;
    const exit = exitOf(status);
    const series = seriesAfter(isContinued ? before : undefined, startedAt, exit);
    this.#known.set(name, { hash, restarts, startedAt, exit, streaks, series });

    const crashes = crashesOf(streaks);
    const hasEndedCleanly = exit !== undefined && isCleanEnd(exit, startedAt);
    if (crashes === undefined || series === undefined || !isLoop(series)) {
      return { crashes, loopSettleMs: undefined, hasEndedCleanly };
    }
    return { crashes, loopSettleMs: Math.min(series.settleMs, crashes.settleMs), hasEndedCleanly };
  }

  forget(unit: string): void {
    this.#known.delete(unit);
  }

  #published(unit: string): Known | undefined {
    const state = this.#publishedOf(unit);
    if (state === undefined) return undefined;
    const { hash, restarts, startedAt, crashes = NONE } = state;
    const kind = crashes.settleMs > LONG_MS ? "slow" : "quick";
    const streaks = { ...NO_STREAKS, [kind]: crashes };

    // A series that was no loop yet begins again.
    const loop = { ...LOOP, latestAt: state.changedAt, settleMs: crashes.settleMs };
    const series = failureCauseOf(state) === "crash-loop" ? loop : undefined;
    return { hash, restarts, startedAt, streaks, series };
  }
}

function crashesOf({ quick, slow }: Streaks): Crashes | undefined {
  if (slow.count >= STREAK_MIN.slow) return slow;
  return quick.count >= STREAK_MIN.quick ? quick : undefined;
}

/** Adds an exit to the series when its pause begins, and thus before the restart is counted. */
function seriesAfter(
  before: Known | undefined,
  startedAt: number | undefined,
  exit: Known["exit"],
): CrashSeries | undefined {
  if (exit === undefined || before?.exit !== undefined) return before?.series;
  if (!exit.wasSetUp) return before?.series;
  if (isCleanEnd(exit, startedAt)) return undefined;
  const ranMs = Math.max(0, exit.at - (startedAt ?? exit.at));
  return afterCrash(before?.series, ranMs, exit.at);
}

/** A program that exits at once has crashed, whatever its exit code. */
function isCleanEnd({ at, isClean }: Exit, startedAt: number = at): boolean {
  return isClean && at - startedAt >= STARTED_MS;
}

/** Adds the restarts since the previous observation to the streaks. */
function extended({ restarts, startedAt, exit, streaks }: Known, status: UnitStatus): Streaks {
  const added = status.restarts - restarts;
  if (added === 0 || exit?.wasSetUp === false) return streaks;

  if (exit !== undefined && isCleanEnd(exit, startedAt)) return NO_STREAKS;

  const endedAt = exit?.at ?? status.stateChangedAt;
  const ranMs = Math.max(0, endedAt - (startedAt ?? endedAt));
  const settleMs = STARTED_MS + 2 * ranMs;
  if (ranMs < LONG_MS) {
    const latest = { count: added, settleMs: Math.min(LONG_MS, settleMs) };
    return { ...streaks, quick: joined(streaks.quick, latest) };
  }

  const quick = { count: added, settleMs: STARTED_MS };
  if (ranMs >= UNRELATED_MS) return { quick, slow: NONE };
  const hadSettled = ranMs >= streaks.slow.settleMs;
  return { quick, slow: joined(hadSettled ? NONE : streaks.slow, { count: 1, settleMs }) };
}

function joined(earlier: Crashes, later: Crashes): Crashes {
  return {
    count: earlier.count + later.count,
    settleMs: Math.max(earlier.settleMs, later.settleMs),
  };
}

function exitOf(status: UnitStatus): Known["exit"] {
  if (!isPaused(status)) return undefined;
  return {
    at: status.stateChangedAt,
    isClean: status.result === "success",
    wasSetUp: status.setUpFailure === undefined,
  };
}
