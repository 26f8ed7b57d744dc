import type { UnitStatus } from "@flotilla/supervisor";
import type { StateRecord } from "../../state/records.js";

type Crashes = NonNullable<StateRecord["crashes"]>;

/** As in Docker, a program that exits within this time has not started successfully. */
const STARTED_MS = 10_000;
/** A run of this length is long. */
const LONG_MS = 600_000;
/** A crash after a run of this length is an incident of its own, such as one during a nightly backup. */
const UNRELATED_MS = 12 * 3_600_000;
/** The crashes that make a loop. Two that are hours apart can be a coincidence. */
const LOOP_MIN = { quick: 2, slow: 3 } as const;

const NONE: Crashes = { count: 0, settleMs: 0 };

/** They are counted apart, so that a few failed starts after one long run do not count as a loop for hours. */
interface Streaks {
  /** The crashes since the latest long run, including the one that ended it. */
  readonly quick: Crashes;
  /** The crashes that ended long runs. */
  readonly slow: Crashes;
}

const NO_STREAKS: Streaks = { quick: NONE, slow: NONE };

interface Known {
  readonly hash: string;
  readonly restarts: number;
  /** The start of the latest run, in milliseconds since the epoch. */
  readonly startedAt: number | undefined;
  /** The end of that run, if the pause after it was seen. */
  readonly exit?: { readonly at: number; readonly isClean: boolean } | undefined;
  readonly streaks: Streaks;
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

  /** Takes note of a unit's status. Returns undefined unless its latest runs were a crash loop. */
  observe(status: UnitStatus, hash: string): Crashes | undefined {
    const { name, restarts, startedAt } = status;
    const before = this.#known.get(name) ?? this.#published(name);

    // A new file and a start by a command both begin afresh.
    const isContinued = before?.hash === hash && restarts >= before.restarts;
    const streaks = isContinued ? extended(before, status) : NO_STREAKS;

    this.#known.set(name, { hash, restarts, startedAt, exit: exitOf(status), streaks });
    if (streaks.slow.count >= LOOP_MIN.slow) return streaks.slow;
    return streaks.quick.count >= LOOP_MIN.quick ? streaks.quick : undefined;
  }

  forget(unit: string): void {
    this.#known.delete(unit);
  }

  #published(unit: string): Known | undefined {
    const state = this.#publishedOf(unit);
    if (state === undefined) return undefined;
    const { hash, restarts, startedAt, crashes = NONE } = state;
    const kind = crashes.settleMs > LONG_MS ? "slow" : "quick";
    return { hash, restarts, startedAt, streaks: { ...NO_STREAKS, [kind]: crashes } };
  }
}

/** Adds the restarts since the previous observation to the streaks. */
function extended({ restarts, startedAt, exit, streaks }: Known, status: UnitStatus): Streaks {
  const added = status.restarts - restarts;
  if (added === 0) return streaks;

  const endedAt = exit?.at ?? status.stateChangedAt;
  const ranMs = Math.max(0, endedAt - (startedAt ?? endedAt));
  if (exit?.isClean && ranMs >= STARTED_MS) return NO_STREAKS;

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

function exitOf({ willRestart, sub, stateChangedAt, result }: UnitStatus): Known["exit"] {
  const isPaused = willRestart || sub.startsWith("auto-restart");
  return isPaused ? { at: stateChangedAt, isClean: result === "success" } : undefined;
}
