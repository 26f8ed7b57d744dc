import type { UnitStatus } from "@flotilla/supervisor";
import type { StateRecord } from "../../state/records.js";

type Crashes = NonNullable<StateRecord["crashes"]>;

/** As in Docker, a program that exits within this time has not started successfully. */
const STARTED_MS = 10_000;
/** A run of this length ends a streak. */
const STABLE_MS = 600_000;
/** One crash is no loop. */
const LOOP_MIN = 2;

const NONE: Crashes = { count: 0, settleMs: 0 };

interface Known {
  readonly hash: string;
  readonly restarts: number;
  /** The start of the latest run, in milliseconds since the epoch. */
  readonly startedAt: number | undefined;
  /** The end of that run, if the pause after it was seen. */
  readonly exit?: { readonly at: number; readonly isClean: boolean } | undefined;
  readonly crashes: Crashes;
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
    const crashes = isContinued ? extended(before, status) : NONE;

    this.#known.set(name, { hash, restarts, startedAt, exit: exitOf(status), crashes });
    return crashes.count >= LOOP_MIN ? crashes : undefined;
  }

  forget(unit: string): void {
    this.#known.delete(unit);
  }

  #published(unit: string): Known | undefined {
    const state = this.#publishedOf(unit);
    if (state === undefined) return undefined;
    const { hash, restarts, startedAt, crashes = NONE } = state;
    return { hash, restarts, startedAt, crashes };
  }
}

/** Adds the restarts since the previous observation to a streak. */
function extended({ restarts, startedAt, exit, crashes }: Known, status: UnitStatus): Crashes {
  const added = status.restarts - restarts;
  if (added === 0) return crashes;

  const endedAt = exit?.at ?? status.stateChangedAt;
  const ranMs = Math.max(0, endedAt - (startedAt ?? endedAt));
  if (exit?.isClean && ranMs >= STARTED_MS) return NONE;
  if (ranMs >= STABLE_MS) return { count: added, settleMs: STARTED_MS };

  const settleMs = Math.min(STABLE_MS, STARTED_MS + 2 * ranMs);
  return { count: crashes.count + added, settleMs: Math.max(crashes.settleMs, settleMs) };
}

function exitOf({ willRestart, sub, stateChangedAt, result }: UnitStatus): Known["exit"] {
  const isPaused = willRestart || sub.startsWith("auto-restart");
  return isPaused ? { at: stateChangedAt, isClean: result === "success" } : undefined;
}
