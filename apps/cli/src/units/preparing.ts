import type { UnitInfo, UnitStateInfo } from "@flotilla/client";
import type { Context } from "../context.js";
import { poll, type WaitOptions } from "./wait.js";

/** Without a terminal, each change of the progress is a line of output. */
const LINE_INTERVAL_MS = 5_000;

/** Waits until a unit has left its preparation phase, and shows the progress, such as that of a pull. */
export async function untilPrepared(
  context: Context,
  { name }: UnitInfo,
  { machine, restarts }: UnitStateInfo,
  options: WaitOptions,
): Promise<void> {
  let waiting = "";
  let shownAt = Number.NEGATIVE_INFINITY;
  await poll(context, `${name} to start`, options, async () => {
    const { states } = await context.api.unit(name);
    const state = states.find((each) => each.machine === machine);
    // With Restart=, a failed preparation is followed by the next one at once.
    if (state?.sub !== "preparing" || state.restarts !== restarts) return { value: undefined };
    if (process.stderr.isTTY || performance.now() - shownAt >= LINE_INTERVAL_MS) {
      // The machine may be restarting its daemon.
      const reports = await context.api.status(name).catch(() => []);
      const text = reports.find((each) => each.machine === machine)?.statusText;
      waiting = text || waiting || "preparing";
      if (text) shownAt = performance.now();
    }
    return { waiting };
  });
}
