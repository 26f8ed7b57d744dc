import type { UnitStateInfo } from "@flotilla/client";
import type { Context } from "../command-context.js";
import { hasFailed } from "./settle.js";
import { poll, type WaitOptions } from "./wait.js";

/** Without a terminal, each change of the progress is a line of output. */
const LINE_INTERVAL_MS = 5_000;

/** Tells whether a unit is in some part of its start. */
export type Phase = (context: Context, state: UnitStateInfo) => Promise<boolean>;

/** The first part of a start, such as the pull of an image. */
export const isPreparing: Phase = async (_, { sub }) => sub === "preparing";

/** The whole start, including the wait for the units that are ordered before it. */
export const isStarting: Phase = async ({ api }, state) => {
  if (state.active === "activating") return state.sub !== "auto-restart";
  if (state.active !== "inactive" || hasFailed(state)) return false;
  const run = state.run ?? (await api.unit(state.name)).run;
  return run?.type === "waiting";
};

/** Waits until a unit has left a phase, and shows the progress, such as that of a pull. */
export async function untilPast(
  context: Context,
  isInPhase: Phase,
  { name, machine, restarts }: UnitStateInfo,
  options: WaitOptions,
): Promise<void> {
  let waiting = "";
  let shownAt = Number.NEGATIVE_INFINITY;
  await poll(context, `${name} to start`, options, async () => {
    const { states } = await context.api.unit(name);
    const state = states.find((each) => each.machine === machine);
    // With Restart=, a failed attempt is followed by the next one at once.
    const isSameAttempt = state !== undefined && state.restarts === restarts;
    if (!isSameAttempt || !(await isInPhase(context, state))) return { value: undefined };
    if (process.stderr.isTTY || performance.now() - shownAt >= LINE_INTERVAL_MS) {
      // The machine may be restarting its daemon.
      const reports = await context.api.status(name).catch(() => []);
      const text = reports.find((each) => each.machine === machine)?.statusText;
      waiting = text || waiting || (state.sub === "preparing" ? "preparing" : "it is not ready");
      if (text) shownAt = performance.now();
    }
    return { waiting };
  });
}
