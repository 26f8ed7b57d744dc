import type { Client } from "@flotilla/client";
import { onInterrupt } from "./follow.js";

/** The cluster ends a reservation after 30 s without renewal. */
const RENEWAL_MS = 5_000;

/** Keeps other deployments of a project waiting while this one builds and uploads. */
export interface Reservation extends AsyncDisposable {
  /** The cluster has taken over, so disposal no longer cancels the deployment. */
  handOver(): void;
}

/** Reserves a project. Rejects with `deployment-in-progress` unless `after` is its newest deployment. */
export async function reserve(
  api: Client,
  project: string,
  id: string,
  after: string,
): Promise<Reservation> {
  await api.deployments.prepare(project, id, { after });
  // If a renewal or the cancellation fails, the reservation expires, which the submission reports.
  const quietly = (call: Promise<unknown>): Promise<unknown> => call.catch(() => undefined);
  const renewal = setInterval(() => quietly(api.deployments.prepare(project, id)), RENEWAL_MS);
  const cancel = (): Promise<unknown> => quietly(api.deployments.cancel(project, id));
  const interruption = onInterrupt(cancel);
  let isHeld = true;
  const handOver = (): void => {
    isHeld = false;
    clearInterval(renewal);
    interruption[Symbol.dispose]();
  };
  return {
    handOver,
    async [Symbol.asyncDispose]() {
      if (isHeld) await cancel();
      handOver();
    },
  };
}
