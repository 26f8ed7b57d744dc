import type { KnownFinding } from "@flotilla/client";

/** A task becomes a finding once it has failed this often in a row, and for this long. */
const REPEATS_MIN = 3;
const LASTING_MS = 30_000;
/** A task counts as given up after this many of its intervals without an attempt, within these limits. */
const MISSED_ATTEMPTS = 3;
const SILENCE_MS = { min: 30_000, max: 86_400_000 };
/** An unchanged error is logged this often. */
const LOG_MS = 60_000;
const TASKS_MAX = 500;
const FINDINGS_MAX = 10;

/** The code of a task's finding. Only the engine's leader runs controllers. */
export type TaskCode = "task-failing" | "controller-failing";

/** The consecutive failures of one task. */
interface Streak {
  readonly code: TaskCode;
  readonly reason: string;
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
  /** The time between its last two failures. */
  readonly intervalMs: number;
  readonly loggedMs: number;
}

/** The background tasks of one daemon whose last attempt has failed. */
export class TaskFailures {
  readonly #now: () => number;
  /** By the task's description, with the most recent failure last. */
  readonly #streaks = new Map<string, Streak>();

  /** `now` is a monotonic clock in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records a failure. Returns whether it should be logged. */
  add(task: string, code: TaskCode, reason: string): boolean {
    const nowMs = this.#now();
    const known = this.#streaks.get(task);
    const isLogged = known?.reason === reason && nowMs - known.loggedMs < LOG_MS;

    this.#streaks.delete(task);
    this.#streaks.set(task, {
      code,
      reason,
      count: (known?.count ?? 0) + 1,
      firstMs: known?.firstMs ?? nowMs,
      lastMs: nowMs,
      intervalMs: nowMs - (known?.lastMs ?? nowMs),
      loggedMs: isLogged ? known.loggedMs : nowMs,
    });

    const [oldest = ""] = this.#streaks.keys();
    if (this.#streaks.size > TASKS_MAX) this.#streaks.delete(oldest);
    return !isLogged;
  }

  clear(task: string): void {
    this.#streaks.delete(task);
  }

  /** Reports the tasks that keep failing, beginning with the one that has failed for longest. */
  findings(machine: string, isLeader: boolean): KnownFinding[] {
    const nowMs = this.#now();
    return [...this.#streaks]
      .filter(([, streak]) => keepsFailing(streak, nowMs))
      .filter(([, { code }]) => isLeader || code !== "controller-failing")
      .sort(([, a], [, b]) => a.firstMs - b.firstMs)
      .slice(0, FINDINGS_MAX)
      .map(([task, { code, reason }]) => ({
        severity: "warning",
        code,
        where: code === "controller-failing" ? "cluster" : machine,
        key: task,
        what: `flotillad keeps failing to ${task}: ${reason}`,
        hint: `fix any other problem first, then check the log of flotillad on ${machine}`,
      }));
  }
}

function keepsFailing({ count, firstMs, lastMs, intervalMs }: Streak, nowMs: number): boolean {
  if (count < REPEATS_MIN || lastMs - firstMs < LASTING_MS) return false;

  // A task whose object was deleted never reports a success.
  const silenceMs = Math.max(SILENCE_MS.min, MISSED_ATTEMPTS * intervalMs);
  return nowMs - lastMs <= Math.min(silenceMs, SILENCE_MS.max);
}
