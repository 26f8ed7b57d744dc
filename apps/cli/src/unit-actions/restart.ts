import type { Client, RestartResult, UnitDetail, UnitInfo } from "@flotilla/client";
import { addressOf, attempt, placeText, type UnitContext } from "../cluster-units/outcome.js";
import { untilReplaced } from "../cluster-units/replaced.js";
import {
  poll,
  shareBefore,
  timedOut,
  untilReached,
  type WaitOptions,
} from "../cluster-units/wait.js";
import { CliError } from "../errors.js";
import { Progress } from "../output/terminal.js";
import { reportStarts } from "./report-starts.js";
import { beginRestart } from "./rolling-restart.js";

interface RestartOptions extends WaitOptions {
  /** If false, the command does not wait for the result. */
  readonly block?: boolean;
}

/**
 * `flotilla restart`: restarts units in place. Like systemctl, it starts those that do not run.
 */
export async function restart(
  context: UnitContext,
  args: readonly string[],
  options: RestartOptions,
): Promise<void> {
  const started: UnitInfo[] = [];
  for (const [index, arg] of args.entries()) {
    const wait = { ...options, share: shareBefore(index, args) };
    const unit = await attempt(context, arg, ({ name: { name, isTemplate } }) =>
      isTemplate ? restartTemplate(context, name, wait) : restartOne(context, name, wait),
    );
    if (unit !== undefined) started.push(unit);
  }
  await reportStarts(context, started, options);
}

/** The cluster restarts a template's instances in turn, and waits until each is healthy. */
async function restartTemplate(
  context: UnitContext,
  name: string,
  { block = true, ...options }: RestartOptions,
): Promise<undefined> {
  const { api, outcomes } = context;
  await beginRestart(api, name, {});
  if (!block) {
    await outcomes.add(
      { unit: name, result: "triggered" },
      `Triggered rolling restart of ${name}\n`,
    );
    return;
  }
  const { phase, reason } = await poll(
    context,
    `the restart of ${name}`,
    { ...options, attempts: 0 },
    async () => {
      const now = await api.rollingRestart(name);
      if (now.phase !== "running") return { value: now };
      const count = now.units.filter(({ restarted }) => restarted).length;
      return {
        waiting: `${count} of ${now.units.length} restarted`,
        share: count / now.units.length,
      };
    },
  );
  if (phase === "failed") {
    throw new CliError(`cannot restart ${name}: ${reason}`, {
      hint: "the remaining instances were left running; see flotilla status and flotilla journal",
    });
  }
  const note = reason === "" ? "" : `; ${reason}`;
  await outcomes.add(
    { unit: name, result: "launched" },
    `Restarted the instances of ${name}${note}\n`,
  );
}

/** Restarts one unit. Returns it if the caller should watch it for an immediate failure. */
async function restartOne(
  context: UnitContext,
  name: string,
  { block = true, ...options }: RestartOptions,
): Promise<UnitInfo | undefined> {
  const { api, outcomes } = context;
  const known = await api.unit(name);
  const desired = isStartedByOther(known) ? "launched" : known.desired;
  const again = isEndedJob(known);
  const isStart = desired !== "launched" || again;
  if (isStart) await api.put(name, { desired: "launched", ...(again && { again }) });
  else if (!block) await api.restart(name, { wait: false });
  if (!block) {
    await outcomes.add({ unit: name, result: "triggered" }, `Triggered unit ${name} restart\n`);
    return undefined;
  }
  if (isStart) return untilReached(context, name, "launched", options);
  const { machine, result } = await restarted(api, name, options);
  if (result !== "done") {
    throw new CliError(`restart of ${name} on ${machine.slice(0, 8)}... failed: ${result}`, {
      hint: `see flotilla status ${name} for details`,
    });
  }
  const unit = await api.unit(name);
  if (unit.replacing) await untilReplaced(context, [name], options);
  if (unit.target !== undefined && !isStartedByOther(known)) return unit;
  const where = addressOf(await api.machines(), machine);
  const text = `Unit ${name} launched${await placeText(context, where)}\n`;
  await outcomes.add({ unit: name, result: "launched", ...where }, text);
  return undefined;
}

/** Tells whether a unit is only loaded, but a socket or a dependency has started it. */
function isStartedByOther({ desired, current, states }: UnitDetail): boolean {
  const isLoaded = desired === "loaded" && current === "loaded";
  return isLoaded && states.some(({ active }) => active === "active");
}

/** Tells whether a job's run is over, so that a restart is another run. It may have no machine any more. */
function isEndedJob({ job, run }: UnitInfo): boolean {
  if (run?.type === "succeeded") return run.as === "job" || (job === true && run.as !== "local");
  return job === true && run?.type === "failed" && run.repeats === "never";
}

/** The longest delay that a Node timer supports: about 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/**
 * Requests a restart. The response comes when it is complete, which includes the time that the unit
 * takes to stop.
 */
async function restarted(
  api: Client,
  name: string,
  { share, deadline = Number.POSITIVE_INFINITY }: WaitOptions,
): Promise<RestartResult> {
  const left = Math.ceil(deadline - performance.now());
  if (left <= 0) {
    throw new CliError(`${name} was not restarted: --timeout expired before its turn`, {
      hint: "restart it again with a longer --timeout, which covers all units together",
    });
  }
  using progress = new Progress(process.stderr);
  progress.show(`waiting for ${name} to restart`, share);
  const signal = AbortSignal.timeout(Math.min(TIMER_MS_MAX, left));
  try {
    return await api.restart(name, { signal });
  } catch (error) {
    if (!signal.aborted) throw error;
    throw timedOut(`${name} to restart`, "its machine has not finished yet");
  }
}
