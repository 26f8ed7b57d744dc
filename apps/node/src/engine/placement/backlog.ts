import { sleep } from "@flotilla/internal";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** While more units than this wait for a machine, requests that start another are delayed. */
export const BACKLOG_UNITS = 1_000;
const POLL_MS = 250;
/** The wait ends well within a client's time limit, so that a backlog slows requests and fails none. */
const POLLS_MAX = 20;

/** Delays a submission while many units wait for the leader. */
export async function waitForBacklog(
  { view, planner }: { readonly view: ClusterView; readonly planner: ClusterPlanner },
  signal: AbortSignal,
): Promise<void> {
  // Units that are inactive or fit nowhere have no placement either, but only a plan can tell.
  const isLong = (): boolean =>
    view.desired.size - view.schedule.size > BACKLOG_UNITS &&
    planner.current().plan().actions.length > BACKLOG_UNITS;
  for (let polls = 0; polls < POLLS_MAX && isLong(); polls++) {
    await sleep(POLL_MS, signal);
    signal.throwIfAborted();
  }
}
