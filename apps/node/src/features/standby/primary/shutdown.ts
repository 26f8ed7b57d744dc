import { WORKERS_MS } from "../../../state/stop-order.js";
import { waitUntil } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { nextStep } from "../controller/next-step.js";
import { observe } from "../controller/observe.js";
import { standbyVolumes, stateOf } from "../state.js";

/** A shutdown waits this long for the last transfer. Afterwards, the standby takes over as after a crash. */
const SHUTDOWN_MS = 30_000;

/** Resolves once the leader has moved this machine's standby volumes away, or cannot do so. */
export async function volumesHaveLeft(
  context: StandbyContext,
  isHeard: () => boolean,
): Promise<void> {
  const { view, groups, machineId, log } = context;
  const isLeaving = (): boolean =>
    groups.current().some((group) => {
      const facts = group.primary === machineId && observe(context, group, Date.now());
      if (!facts) return false;
      return facts.move !== undefined || nextStep({ ...facts, primary: "leaving" }).type === "move";
    });
  const waitsForWorkers = (): boolean =>
    standbyVolumes(view, machineId).some((name) => stateOf(view, name)?.move?.stopsFirst);
  const waitWhile = (condition: () => boolean, limitMs: number): Promise<void> =>
    waitUntil(view, AbortSignal.timeout(limitMs), () => !isHeard() || !condition());
  // The other units write until the workers have stopped, so the time for the transfer begins then.
  await waitWhile(waitsForWorkers, WORKERS_MS).catch(() => undefined);
  await waitWhile(isLeaving, SHUTDOWN_MS).catch(() =>
    log.warn("shutting down before the standby has taken over"),
  );
}
