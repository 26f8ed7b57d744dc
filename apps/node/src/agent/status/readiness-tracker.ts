import type { UnitStatus } from "@flotilla/supervisor";
import {
  failureCauseOf,
  type Problem,
  RECOVERED_MS,
  REPEATED_CRASHES,
  readinessOf,
  STABLE_MS,
} from "../../state/readiness.js";
import type { StateRecord } from "../../state/records.js";
import { staysDown } from "../host/unit-status.js";
import { type CrashHistory, CrashStreaks } from "./crash-streaks.js";
import {
  cannotRun,
  isPaused,
  isUp,
  judgeReadiness,
  type UnitFacts,
  type Verdict,
} from "./judge-readiness.js";
import type { Loop, LoopLog } from "./loop-log.js";
import { cannotRunProblem } from "./obstacles.js";

/** The longest time that crashes add without being a loop. */
const RECOVERED_MS_MAX = 60_000;
/** A required unit may be missing for this long, because the same command may be starting it. */
const MISSING_MS = 4_000;
/** Covers the rounding of times. */
const CLOCK_SLACK_MS = 1;

/** The dependencies of {@link ReadinessTracker}. */
export interface ReadinessTrackerOptions {
  /** Returns the state that this machine has published, which may be the previous daemon's. */
  readonly publishedOf: (unit: string) => StateRecord | undefined;
  readonly loops: Pick<LoopLog, "get" | "set">;
  /** Tells whether the leader has placed a launch here because a machine had given up on it. */
  readonly isRetry: (unit: string, launch: string) => boolean;
  /** Called when the passing of time has changed a unit's verdict. */
  readonly onDue: (unit: string) => void;
}

/** A verdict, with the crashes that the unit has not recovered from yet. */
export interface Judgement extends Verdict {
  readonly crashes?: NonNullable<StateRecord["crashes"]>;
  readonly recovery?: NonNullable<StateRecord["recovery"]>;
}

/** What the tracker remembers of one file of a unit. */
interface Memory {
  readonly hash: string;
  /** The run that is up, by its `startedAt`, and the `performance.now()` at which it came up. */
  up: { readonly run: number | undefined; readonly sinceMs: number } | undefined;
  cannotRun: Problem | undefined;
  /** The `performance.now()` since which its start has lacked a required unit. */
  missingSinceMs: number | undefined;
  /** The latest launch that was looked up with `isRetry`. */
  checkedLaunch: string | undefined;
  /** The launch that a machine has given up on, until it has settled. */
  retriedLaunch: string | undefined;
  /** The loop that it was in before a reboot, until it settles, exits cleanly or crashes into a new one. */
  earlierLoop: Loop | undefined;
  /** Calls `onDue` at `atMs`, a time of `performance.now()`. */
  alarm: { readonly atMs: number; readonly timer: NodeJS.Timeout } | undefined;
}

/** Keeps the history that the verdicts on this machine's units need. A settled unit has no timer. */
export class ReadinessTracker {
  readonly #options: ReadinessTrackerOptions;
  readonly #streaks: CrashStreaks;
  readonly #memories = new Map<string, Memory>();

  constructor(options: ReadinessTrackerOptions) {
    this.#options = options;
    this.#streaks = new CrashStreaks(options.publishedOf);
  }

  /** Takes note of a status. Call it for each change, because a run may be over before it is judged. */
  observe(status: UnitStatus, hash: string): CrashHistory {
    const memory = this.#memoryOf(status.name, hash);

    if (!isUp(status)) memory.up = undefined;
    else if (memory.up === undefined || memory.up.run !== status.startedAt) {
      // An adopted unit came up under the previous daemon.
      const ageMs = Math.max(0, Date.now() - status.stateChangedAt);
      memory.up = { run: status.startedAt, sinceMs: performance.now() - ageMs };
    }

    // The next attempt has no result until it has ended or has executed the program.
    const isExecuting = isUp(status) || (status.mainPid > 0 && status.isSettingUp !== true);
    if (staysDown(status) || isPaused(status)) {
      memory.cannotRun = cannotRun(status) ? cannotRunProblem(status) : undefined;
    } else if (isExecuting) {
      memory.cannotRun = undefined;
    }

    const history = this.#streaks.observe(status, hash);
    if (history.hasEndedCleanly) memory.earlierLoop = undefined;
    return history;
  }

  /** Judges a unit now, and has `onDue` called when time alone changes the result. */
  judge(facts: UnitFacts): Judgement {
    const { status, loaded, health } = facts;
    const { crashes, loopSettleMs } = this.observe(status, loaded.hash);
    const memory = this.#memoryOf(status.name, loaded.hash);
    this.#noteRetry(memory, facts);

    // Find the periods that the present run has yet to last.
    const nowMs = performance.now();
    const upMs = memory.up && nowMs - memory.up.sinceMs;
    const pendingMs: number[] = [];
    const hasLasted = (periodMs: number): boolean => {
      if (upMs === undefined) return false;
      if (upMs < periodMs) pendingMs.push(periodMs - upMs);
      return upMs >= periodMs;
    };

    // A retry resets the count of restarts, and may be due to failed health checks.
    const isRetried = loaded.launch !== undefined && memory.retriedLaunch === loaded.launch;
    const passesCheck = health === undefined || health === "healthy";
    const isStillRetried = isRetried && !(hasLasted(RECOVERED_MS) && passesCheck);
    if (isRetried && !isStillRetried) memory.retriedLaunch = undefined;

    const loop = loopOf(memory, loaded.launch, loopSettleMs);
    const isInLoop = loop !== undefined && !hasLasted(loop.settleMs);
    if (loaded.launch !== undefined) {
      this.#options.loops.set(status.name, isInLoop ? loop : undefined);
      if (!isInLoop || loopSettleMs !== undefined) memory.earlierLoop = undefined;
    }

    const missingLeftMs = MISSING_MS - missingMsOf(memory, facts);
    if (loaded.started === "missing" && missingLeftMs > 0) pendingMs.push(missingLeftMs);

    const isProven = hasLasted(provingMs(facts, crashes));
    const verdict = judgeReadiness(facts, {
      hasLasted: isProven,
      hasMissedUnit: missingLeftMs <= 0,
      isLooping: isStillRetried || isInLoop,
      cannotRun: memory.cannotRun,
    });
    const hasRecovered = crashes === undefined || staysDown(status) || hasLasted(crashes.settleMs);

    this.#setAlarm(status.name, memory, nowMs, pendingMs);
    const recovery = isProven ? undefined : recoveryOf(status, crashes);
    return { ...verdict, ...(!hasRecovered && { crashes }), ...(recovery && { recovery }) };
  }

  /** Forgets a unit that has left the machine. */
  forget(unit: string): void {
    clearTimeout(this.#memories.get(unit)?.alarm?.timer);
    this.#memories.delete(unit);
    this.#streaks.forget(unit);
    this.#options.loops.set(unit, undefined);
  }

  #noteRetry(memory: Memory, { status, loaded: { launch }, gaveUp }: UnitFacts): void {
    if (launch === undefined) return;
    if (gaveUp && status.setUpFailure === undefined) memory.retriedLaunch = launch;
    if (launch === memory.checkedLaunch) return;
    memory.checkedLaunch = launch;

    // The previous daemon may have seen this very run settle.
    const published = this.#options.publishedOf(status.name);
    const isSameRun = isUp(status) && published?.startedAt === status.startedAt;
    const hasSettled = isSameRun && readinessOf(published) === "stable";
    if (!hasSettled && this.#options.isRetry(status.name, launch)) memory.retriedLaunch = launch;
  }

  #setAlarm(unit: string, memory: Memory, nowMs: number, pendingMs: readonly number[]): void {
    // One that is due must still fire. A pod's verdict judges its containers, and does not publish theirs.
    if (memory.alarm !== undefined && memory.alarm.atMs <= nowMs + CLOCK_SLACK_MS) return;

    clearTimeout(memory.alarm?.timer);
    memory.alarm = undefined;
    if (pendingMs.length === 0) return;

    const delayMs = Math.min(...pendingMs);
    const fire = (): void => {
      memory.alarm = undefined;
      this.#options.onDue(unit);
    };
    memory.alarm = { atMs: nowMs + delayMs, timer: setTimeout(fire, Math.ceil(delayMs)).unref() };
  }

  #memoryOf(unit: string, hash: string): Memory {
    const known = this.#memories.get(unit);
    if (known?.hash === hash) return known;
    clearTimeout(known?.alarm?.timer);

    const published = this.#options.publishedOf(unit);
    const couldNotRun = published?.hash === hash && failureCauseOf(published) === "cannot-run";
    const memory: Memory = {
      hash,
      up: undefined,
      cannotRun: couldNotRun ? (published.problem ?? { cause: "cannot-run" }) : undefined,
      missingSinceMs: undefined,
      checkedLaunch: undefined,
      retriedLaunch: undefined,
      earlierLoop: this.#options.loops.get(unit),
      alarm: undefined,
    };
    this.#memories.set(unit, memory);
    return memory;
  }
}

/** Returns the latest loop of a launch. `settleMs` is that of the crashes which this daemon knows. */
function loopOf(
  { earlierLoop }: Memory,
  launch: string | undefined,
  settleMs: number | undefined,
): Loop | undefined {
  if (settleMs !== undefined) return { launch: launch ?? "", settleMs };
  return earlierLoop?.launch === launch ? earlierLoop : undefined;
}

/** Returns for how long a unit has lacked one that it requires. Each further attempt continues that time. */
function missingMsOf(memory: Memory, { loaded: { launch, started } }: UnitFacts): number {
  const isAttempted = launch !== undefined && started === undefined;
  if (started === "missing") memory.missingSinceMs ??= performance.now();
  else if (!isAttempted) memory.missingSinceMs = undefined;
  return memory.missingSinceMs === undefined ? 0 : performance.now() - memory.missingSinceMs;
}

/** Describes the restarts of a unit whose present run is not proven. */
function recoveryOf(status: UnitStatus, crashes: StateRecord["crashes"]): StateRecord["recovery"] {
  if (staysDown(status) || (status.restarts === 0 && !isPaused(status))) return undefined;
  return (crashes?.count ?? 0) >= REPEATED_CRASHES ? "repeated" : "begun";
}

/** Returns how long a run must be up until it is `stable`. */
function provingMs({ status, health }: UnitFacts, crashes: StateRecord["crashes"]): number {
  if (status.restarts > 0) return Math.min(crashes?.settleMs ?? RECOVERED_MS, RECOVERED_MS_MAX);

  // A socket, a target or a finished command has no program that could still exit.
  const mayExit = status.name.endsWith(".service") && status.sub !== "exited";
  return mayExit && health === undefined ? STABLE_MS : 0;
}
