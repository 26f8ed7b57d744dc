import { waitUntil } from "../../volumes/index.js";
import type { StandbyContext } from "../context.js";
import { nextStep } from "../controller/next-step.js";
import { observe } from "../controller/observe.js";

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
  await waitUntil(view, AbortSignal.timeout(SHUTDOWN_MS), () => !isHeard() || !isLeaving()).catch(
    () => log.warn("shutting down before the standby has taken over"),
  );
}
