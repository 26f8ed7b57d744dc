import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { DesiredState, UnitDetail, UnitInfo, UnitStateInfo } from "@flotilla/client";
import type { Context } from "../context.js";
import { CliError, INTERRUPTED } from "../errors.js";
import { Progress } from "../output/terminal.js";

/** Between two looks, as fleetctl. */
const POLL_MS = 500;
/** Quick looks first: most units are where they should be in a moment. */
const QUICK_MS = 100;
const QUICK_LOOKS = 20;
/** After this many looks a person is told what is being waited for. */
const TELL_AFTER = 25;
/** Looks that show nothing new: two minutes, longer than a stop or a start may take by default. */
const STILL_LOOKS = 240;

/** A required unit may be missing for so many looks (4 s), because it may have only just been started. */
const MISSING_LOOKS = 24;

/** The exit code of timeout(1): what was asked for has not come about yet, and may still. */
const TIMED_OUT = 124;
/** The exit code by which shells tell of SIGINT. */
const BROKEN_OFF = 130;

/** How long to wait. Without either limit it goes on as long as something moves. */
export interface WaitOptions {
  /** Looks before giving up, as fleetctl's --block-attempts; 0 is no limit. */
  readonly attempts?: number;
  /** When the whole command gives up, by `performance.now()`; infinity is no limit. */
  readonly deadline?: number;
  /** Share, 0 to 1, that is done of all that a command waits for in turn. */
  readonly share?: number | undefined;
}

/** The share that is done before the turn of the unit at `index`; a single one has no such thing. */
export function shareBefore(index: number, units: readonly unknown[]): number | undefined {
  return units.length > 1 ? index / units.length : undefined;
}

/** What is not there yet, and where that is known the share of it that is, 0 to 1. */
interface Waiting {
  readonly waiting: string;
  readonly share?: number;
}

/** Tells people something on the way, above the line that shows what is waited for. */
type Tell = (text: string) => Promise<void>;

/** Waits until `done` gives something; the error after that says why it did not come about. */
export async function poll<T>(
  { output, warn }: Context,
  what: string,
  { attempts, deadline, share }: WaitOptions,
  done: (tell: Tell) => Promise<{ readonly value: T } | Waiting>,
): Promise<T> {
  using progress = new Progress(process.stderr);
  using interrupt = new Interrupt();
  const tell: Tell = (text) => output.say(text);
  let reason = "";
  let told = "";
  let still = 0;
  /** The exit code to give up with, by the limit that is reached. */
  const codeAfter = (looks: number): number | undefined => {
    if (deadline !== undefined && performance.now() >= deadline) return TIMED_OUT;
    // Scripts of fleetctl's know 1.
    if (attempts !== undefined) return attempts > 0 && looks >= attempts ? 1 : undefined;
    return deadline === undefined && still >= STILL_LOOKS ? TIMED_OUT : undefined;
  };
  for (let look = 1; ; look++) {
    const answer = await interrupt.orElse(done(tell), () => brokenOff(what, reason));
    if ("value" in answer) return answer.value;
    progress.show(`waiting for ${what}: ${answer.waiting}`, answer.share ?? share);
    still = answer.waiting === reason ? still + 1 : 0;
    reason = answer.waiting;
    if (look >= TELL_AFTER && reason !== told && !process.stderr.isTTY) {
      told = reason;
      warn(`waiting for ${what}: ${reason}`);
    }
    const pause = look <= QUICK_LOOKS ? QUICK_MS : POLL_MS;
    await interrupt.orElse(sleep(pause), () => brokenOff(what, reason));
    const exitCode = codeAfter(look);
    if (exitCode !== undefined) throw timedOut(what, reason, exitCode);
  }
}

/** ^C while something is waited for: a word on what becomes of that is owed before the command ends. */
class Interrupt implements Disposable {
  readonly #over = new AbortController();
  readonly #came = once(process, "SIGINT", { signal: this.#over.signal }).then(
    () => true,
    () => false,
  );

  async orElse<T>(work: Promise<T>, error: () => CliError): Promise<T> {
    const broken = this.#came.then((came) => {
      if (came) throw error();
      return work;
    });
    return Promise.race([work, broken]);
  }

  [Symbol.dispose](): void {
    this.#over.abort();
  }
}

function brokenOff(what: string, reason: string): CliError {
  return new CliError(`no longer waiting for ${what}${reason && `: ${reason}`}`, {
    code: INTERRUPTED,
    hint: "the cluster keeps trying; see flotilla explain and flotilla status",
    exitCode: BROKEN_OFF,
  });
}

/** Of what was waited for in vain. */
export function timedOut(what: string, reason: string, exitCode: number = TIMED_OUT): CliError {
  return new CliError(`gave up waiting for ${what}: ${reason}`, {
    code: "timeout",
    hint:
      "the cluster keeps trying; see flotilla explain and flotilla status, or wait longer " +
      "with --timeout",
    exitCode,
  });
}

/** Waits until the unit is in the state wanted of it, or cannot start for lack of a required unit. */
export function untilReached(
  context: Context,
  name: string,
  desired: DesiredState,
  options: WaitOptions,
): Promise<UnitInfo> {
  let missing = 0;
  return poll(context, `${name} to be ${desired}`, options, async () => {
    const unit = await context.api.unit(name);
    if (unit.current === desired && (desired === "launched" || !isUp(unit))) return { value: unit };
    const isMissing = unit.states.some(
      ({ hash, notStarted }) => hash === unit.hash && notStarted === "missing",
    );
    missing = isMissing && desired === "launched" ? missing + 1 : 0;
    if (missing >= MISSING_LOOKS) return { value: unit };
    return { waiting: unit.unplaced ?? unit.awaits ?? `it is ${unit.current}` };
  });
}

/** Waits until the unit runs nowhere: one that found no machine does not have to find one for that. */
export function untilStopped(
  context: Context,
  name: string,
  options: WaitOptions,
): Promise<UnitInfo> {
  return poll(context, `${name} to stop`, options, async () => {
    const unit = await context.api.unit(name);
    if (unit.current !== "launched" && !isUp(unit)) return { value: unit };
    return { waiting: `it is ${unit.current}` };
  });
}

/**
 * Waits until a global unit is in the state wanted of it on every machine that it may run on. Gives
 * it once for each of them, as if that were its target, and once in all where none is to have it.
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
