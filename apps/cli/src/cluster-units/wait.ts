import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { DesiredState, UnitDetail, UnitInfo, UnitStateInfo } from "@flotilla/client";
import { failureCauseOf } from "@flotilla/client/internal/status";
import type { Context } from "../command-context.js";
import { CliError, INTERRUPTED } from "../errors.js";
import { Progress } from "../output/terminal.js";

/** The poll interval, as in fleetctl. */
const POLL_MS = 500;
/** The interval of the first polls. Most units reach their state quickly. */
const QUICK_MS = 100;
const QUICK_POLLS = 20;
/** A quick poll is followed by a pause of at least this many times its duration. */
const PAUSE_FACTOR = 4;
/** After this many polls, the user is told what the command is waiting for. */
const REPORT_AFTER = 25;
/**
 * The limit of polls without progress: two minutes, longer than the default start and stop
 * timeouts.
 */
const STALLED_POLLS = 240;

/** A longer timer of Node fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

const STILL_UP = "it has not ended yet, or a socket or another unit has started it again";

/** The exit code of timeout(1). The requested change may still complete. */
const TIMED_OUT = 124;
/** The shell's exit code for SIGINT. */
const SIGINT_EXIT = 130;

/**
 * The limits of a wait. Without `attempts` or `deadline`, it continues as long as there is
 * progress.
 */
export interface WaitOptions {
  /** The maximum number of polls, like fleetctl's --block-attempts. 0 means no limit. */
  readonly attempts?: number;
  /** When the whole command gives up, by `performance.now()`; infinity is no limit. */
  readonly deadline?: number;
  /** The command's overall progress across its successive waits, from 0 to 1. */
  readonly share?: number | undefined;
  /** Also wait for global units and for slow starts. fleetctl does not, so it takes an explicit --wait. */
  readonly isThorough?: boolean;
}

/** Returns the fraction completed before the unit at `index`, or undefined for a single unit. */
export function shareBefore(index: number, units: readonly unknown[]): number | undefined {
  return units.length > 1 ? index / units.length : undefined;
}

/** The reason to keep waiting and, if known, the progress from 0 to 1. */
interface Waiting {
  readonly waiting: string;
  readonly share?: number;
  /** The cluster has its own time limit for this, or a job is at work, so it is no lack of progress. */
  readonly isBounded?: boolean;
}

/** Prints a message above the progress line. */
type Report = (text: string) => Promise<void>;

/** Polls until `done` returns a value. The timeout error includes the last reason for waiting. */
export async function poll<T>(
  { output, note }: Context,
  what: string,
  { attempts, deadline, share }: WaitOptions,
  done: (report: Report) => Promise<{ readonly value: T } | Waiting>,
): Promise<T> {
  using progress = new Progress(process.stderr);
  using interrupt = new Interrupt();
  const report: Report = (text) => output.say(text);
  let reason = "";
  let reported = "";
  let still = 0;
  /** Returns the exit code if a limit has been reached, and otherwise undefined. */
  const codeAfter = (looks: number): number | undefined => {
    if (deadline !== undefined && performance.now() >= deadline) return TIMED_OUT;
    // Scripts written for fleetctl expect 1.
    if (attempts !== undefined) return attempts > 0 && looks >= attempts ? 1 : undefined;
    return deadline === undefined && still >= STALLED_POLLS ? TIMED_OUT : undefined;
  };
  for (let look = 1; ; look++) {
    const began = performance.now();
    const answer = await interrupt.orElse(done(report), () => interrupted(what, reason));
    if ("value" in answer) return answer.value;
    progress.show(`waiting for ${what}: ${answer.waiting}`, answer.share ?? share);
    still = answer.waiting === reason && !answer.isBounded ? still + 1 : 0;
    reason = answer.waiting;
    if (look >= REPORT_AFTER && reason !== reported && !process.stderr.isTTY) {
      reported = reason;
      note(`waiting for ${what}: ${reason}`);
    }
    // Quick polls of a long listing would take the daemon's time from the work that they wait for.
    const costMs = Math.min(POLL_MS, PAUSE_FACTOR * (performance.now() - began));
    const pause = look <= QUICK_POLLS ? Math.max(QUICK_MS, costMs) : POLL_MS;
    await interrupt.orElse(sleep(pause), () => interrupted(what, reason));
    const exitCode = codeAfter(look);
    if (exitCode !== undefined) throw timedOut(what, reason, exitCode);
  }
}

/**
 * Catches Ctrl-C during a wait, so that the command can report the pending change before it exits.
 */
class Interrupt implements Disposable {
  readonly #over = new AbortController();
  readonly #received = once(process, "SIGINT", { signal: this.#over.signal }).then(
    () => true,
    () => false,
  );

  async orElse<T>(work: Promise<T>, error: () => CliError): Promise<T> {
    const broken = this.#received.then((received) => {
      if (received) throw error();
      return work;
    });
    return Promise.race([work, broken]);
  }

  [Symbol.dispose](): void {
    this.#over.abort();
  }
}

function interrupted(what: string, reason: string): CliError {
  return new CliError(`no longer waiting for ${what}${reason && `: ${reason}`}`, {
    code: INTERRUPTED,
    hint: "Flotilla keeps trying; see flotilla explain and flotilla status",
    exitCode: SIGINT_EXIT,
  });
}

/** Returns a signal that aborts with the error of a timeout, for a wait that follows a stream instead of polling. */
export function limitOf(
  what: string,
  { attempts, deadline = Infinity }: WaitOptions,
): Disposable & { readonly signal: AbortSignal } {
  const limit = new AbortController();
  const deadlineMs = deadline - performance.now();
  const attemptsMs = attempts ? attempts * POLL_MS : Infinity;
  // Scripts written for fleetctl expect 1.
  const exitCode = attemptsMs < deadlineMs ? 1 : TIMED_OUT;
  const abort = (): void => limit.abort(timedOut(what, "it is in progress", exitCode));

  const leftMs = Math.min(deadlineMs, attemptsMs, TIMER_MS_MAX);
  const timer = setTimeout(abort, Math.max(0, leftMs));
  return { signal: limit.signal, [Symbol.dispose]: () => clearTimeout(timer) };
}

/** Returns the error for a wait that timed out. */
export function timedOut(what: string, reason: string, exitCode: number = TIMED_OUT): CliError {
  return new CliError(`gave up waiting for ${what}: ${reason}`, {
    code: "timeout",
    hint:
      "Flotilla keeps trying; see flotilla explain and flotilla status, or wait longer " +
      "with --timeout",
    exitCode,
  });
}

/**
 * Waits until the unit reaches its desired state, or cannot start because a required unit is
 * missing.
 */
export function untilReached(
  context: Context,
  name: string,
  desired: DesiredState,
  options: WaitOptions,
): Promise<UnitInfo> {
  return poll(context, `${name} to be ${desired}`, options, async () => {
    const unit = await context.api.unit(name);
    if (unit.current === desired && (desired === "launched" || !isUp(unit))) return { value: unit };
    const isMissing = unit.states.some(
      (state) => state.hash === unit.hash && failureCauseOf(state) === "missing-unit",
    );
    if (isMissing && desired === "launched") return { value: unit };
    return { waiting: unit.unplaced ?? unit.awaits ?? `it is ${unit.current}` };
  });
}

/** Waits until the unit runs nowhere. An unscheduled unit counts as stopped. */
export function untilStopped(
  context: Context,
  name: string,
  options: WaitOptions,
): Promise<UnitInfo> {
  return poll(context, `${name} to stop`, options, async () => {
    const unit = await context.api.unit(name);
    if (unit.current === "launched") return { waiting: "it is launched" };
    return isUp(unit) ? { waiting: STILL_UP } : { value: unit };
  });
}

/**
 * Waits until a global unit reaches its desired state on every eligible machine. Returns one copy
 * per machine, with that machine as its target, or a single copy if no machine should have it.
 */
export function untilEverywhere(
  context: Context,
  name: string,
  desired: DesiredState,
  options: WaitOptions,
): Promise<readonly UnitInfo[]> {
  const { api } = context;
  return poll(context, `${name} to be ${desired} on all machines`, options, async () => {
    const [unit, { machines }] = await Promise.all([api.unit(name), api.explain(name)]);
    if (desired === "inactive") {
      const left = unit.states.length;
      return left === 0 ? { value: [unit] } : { waiting: `still loaded on ${left} machines` };
    }
    const all = machines.filter(({ fits }) => fits).map(({ machine }) => machine);
    if (all.length === 0) return { waiting: "no machine fits" };
    const there = unit.states.filter(
      (state) =>
        state.hash === unit.hash && (desired === "launched" ? state.launched : !runs(state)),
    );
    const done = all.filter((id) => there.some(({ machine }) => machine === id)).length;
    if (done === all.length) return { value: all.map((target) => ({ ...unit, target })) };
    return { waiting: `ready on ${done} of ${all.length} machines`, share: done / all.length };
  });
}

function isUp({ states }: UnitDetail): boolean {
  return states.some(runs);
}

function runs({ active }: UnitStateInfo): boolean {
  return ["active", "activating", "deactivating", "reloading"].includes(active);
}
