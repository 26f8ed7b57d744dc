import { sleep } from "@flotilla/internal";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { isPreparingShutdown, SHUTDOWN_PREPARATION_MS } from "../../state/rollouts/successors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { MachinePresence } from "./machine-presence.js";

/** How long a node waits for the engine to take its units away, before it stops them itself. */
const MOVE_MS = 5_000;
/** The same while the engine has their next machines prepare. */
const PREPARED_MOVE_MS = MOVE_MS + SHUTDOWN_PREPARATION_MS;
/** Timeout for marking the machine as unschedulable, in milliseconds. */
const CORDON_MS = 1_000;

/**
 * Lets the engine reschedule every unit as soon as it has stopped here, without waiting for the
 * slowest.
 */
export async function moveUnitsAway(options: {
  readonly presence: MachinePresence;
  readonly view: ClusterView;
  readonly supervisor: LocalSupervisor;
  readonly machineId: string;
  readonly storeAnswers: () => Promise<boolean>;
}): Promise<void> {
  const { presence, view, supervisor, machineId, storeAnswers } = options;
  if (supervisor.list().length === 0 || !(await storeAnswers())) return;
  await presence
    .update({ schedulable: false }, AbortSignal.timeout(CORDON_MS))
    .catch(() => undefined);
  const start = performance.now();
  const isScheduledHere = (): boolean => view.scheduledOn(machineId).size > 0;
  while (supervisor.list().length > 0) {
    const limitMs = isPreparingShutdown(view, machineId) ? PREPARED_MOVE_MS : MOVE_MS;
    const undecided = isScheduledHere() && performance.now() - start > limitMs;
    if (undecided || !(await storeAnswers())) return;
    await sleep(100, AbortSignal.timeout(1_000));
  }
}
