import { setTimeout as sleep } from "node:timers/promises";
import { type JobResult, type LocalSupervisor, SupervisorError } from "../../src/index.js";
import type { Outcome } from "./outcome.js";
import type { Scenario } from "./scenarios.js";

/** The limit of a wait. It counts polls, not time, so that a stalled virtual machine does not time out. */
const POLLS_MAX = 1_200;
const PAUSE_MS = 50;
/** The pause if the next step must run during a transient state. */
const SHORT_PAUSE_MS = 10;
/** A supervisor counts as settled after this many polls without a change. */
const QUIET_POLLS = 20;

/** States that a unit stays in. */
const STABLE_STATES: ReadonlySet<string> = new Set(
  "dead failed running exited auto-restart active waiting elapsed listening mounted".split(" "),
);

/** A supervisor under test. Both run the same scenarios through this interface. */
export interface Subject {
  readonly supervisor: LocalSupervisor;
  /** Ends a process of its units from outside. */
  kill(pid: number): unknown;
  /** Returns the outcomes so far of the scenarios' units. */
  units(scenarios: readonly Scenario[]): Promise<ReadonlyMap<Scenario, Outcome["units"]>>;
}

/** Runs the scenarios, `concurrency` at a time. */
export async function runAll(
  subject: Subject,
  scenarios: readonly Scenario[],
  concurrency: number,
): Promise<ReadonlyMap<Scenario, Outcome>> {
  const { supervisor } = subject;
  // All at once: a reload makes systemd log every state again.
  const units = scenarios.flatMap((scenario) => [...scenario.units]);
  await Promise.all(units.map(([name, text]) => supervisor.load(name, text)));
  const results = new Map<Scenario, Omit<Outcome, "units">>();
  await inParallel(scenarios, concurrency, async (scenario) => {
    results.set(scenario, await runOne(subject, scenario));
  });
  await quiet(supervisor);
  const unitOutcomes = await subject.units(scenarios);
  return new Map(
    scenarios.map((one) => [one, { units: unitOutcomes.get(one)!, ...results.get(one)! }] as const),
  );
}

async function inParallel<T>(
  items: readonly T[],
  width: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const left = [...items];
  const worker = async (): Promise<void> => {
    for (let item = left.shift(); item !== undefined; item = left.shift()) await work(item);
  };
  await Promise.all(Array.from({ length: width }, worker));
}

async function runOne(
  { supervisor, kill }: Subject,
  scenario: Scenario,
): Promise<Omit<Outcome, "units">> {
  const jobs: Promise<string>[] = [];
  for (const { verb, unit, sub, mode, waits } of scenario.steps) {
    if (verb === "load") await supervisor.load(unit, scenario.reloaded.get(unit)!);
    else if (verb === "reset-failed") supervisor.resetFailed(unit);
    else if (verb === "await") await within(supervisor, unit, sub!);
    else if (verb === "kill") {
      const { mainPid } = (await supervisor.status(unit))!;
      // That would be the tests themselves.
      if (mainPid === 0) return { jobs: [], arrived: false };
      const moved = new Promise<void>((resolve) => {
        const leave = supervisor.onChange(({ name }) => {
          if (name !== unit) return;
          leave();
          resolve();
        });
      });
      await kill(mainPid);
      await withTimeout(moved);
    } else {
      const ended = resultOf(supervisor[verb](unit, mode && { mode }));
      jobs.push(ended.then((result) => `${verb} ${unit}: ${result}`));
      if (waits) await ended;
    }
  }
  const arrived = await settled(scenario, supervisor);
  return { jobs: await Promise.all(jobs), arrived };
}

/** Waits for the final state, and for all units to be stable. False on timeout. */
function settled(scenario: Scenario, supervisor: LocalSupervisor): Promise<boolean> {
  const [unit, sub] = scenario.until;
  return pollUntil(() => {
    const units = supervisor.list().filter(({ name }) => scenario.units.has(name));
    const rest = units.every((one) => STABLE_STATES.has(one.sub));
    return rest && units.some((one) => one.name === unit && one.sub === sub);
  });
}

/** Waits for a state. A timeout shows in the outcome. */
async function within(supervisor: LocalSupervisor, unit: string, sub: string): Promise<void> {
  const isThere = (): boolean =>
    supervisor.list().some((one) => one.name === unit && one.sub === sub);
  await pollUntil(isThere, POLLS_MAX, SHORT_PAUSE_MS);
}

/** Waits briefly for changes after a scenario's final state. Some units never settle. */
async function quiet(supervisor: LocalSupervisor): Promise<void> {
  let polls = 0;
  const leave = supervisor.onChange(() => {
    polls = 0;
  });
  await pollUntil(() => ++polls > QUIET_POLLS, 10 * QUIET_POLLS);
  leave();
}

/** Polls a condition. False on timeout. */
async function pollUntil(
  isTrue: () => boolean,
  polls = POLLS_MAX,
  pauseMs = PAUSE_MS,
): Promise<boolean> {
  for (let poll = 0; poll < polls; poll += 1) {
    if (isTrue()) return true;
    await sleep(pauseMs);
  }
  return false;
}

/** Keeps a stalled scenario from blocking the others. */
async function withTimeout<T>(what: Promise<T>): Promise<T | "endless"> {
  let isOver = false;
  const end = what.finally(() => {
    isOver = true;
  });
  const timeout = async (): Promise<T | "endless"> =>
    (await pollUntil(() => isOver)) ? end : "endless";
  return Promise.race([end, timeout()]);
}

/** Returns a job's result, or the reason that there was no job. */
async function resultOf(job: Promise<JobResult>): Promise<string> {
  try {
    return await withTimeout(job);
  } catch (error) {
    if (SupervisorError.is(error)) return error.code;
    throw error;
  }
}
