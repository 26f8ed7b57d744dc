import {
  type CallOptions,
  type Client,
  ClientError,
  isActiveDeployment,
  type PostPreparation,
} from "@flotilla/client";
import { CliError } from "../../errors.js";
import { onInterrupt } from "../../local-process/on-interrupt.js";

/** The cluster ends a reservation after 30 s without renewal. */
const RENEWAL_MS = 5_000;

/** Keeps other deployments of a project waiting while this one builds and uploads. */
export interface Reservation extends AsyncDisposable {
  /** Aborts once the reservation is found to be cancelled or expired. */
  readonly signal: AbortSignal;
  /** The cluster has taken over, so disposal no longer cancels the deployment. */
  handOver(): void;
}

/** Sends a preparation. It is repeated without `services` for a manager of 0.5.0, which refuses them. */
export async function prepare(
  api: Client,
  project: string,
  id: string,
  { services = [], ...body }: PostPreparation,
  options?: CallOptions,
): Promise<void> {
  if (services.length > 0) {
    try {
      await api.deployments.prepare(project, id, { ...body, services }, options);
      return;
    } catch (error) {
      if (!ClientError.is(error) || error.code !== "bad-request") throw error;
    }
  }
  await api.deployments.prepare(project, id, body, options);
}

/** Reserves a project. Rejects with `deployment-in-progress` unless `after` is its newest deployment. */
export async function reserve(
  api: Client,
  project: string,
  id: string,
  body: Pick<PostPreparation, "after" | "copy" | "services">,
): Promise<Reservation> {
  await prepare(api, project, id, body);
  // If a renewal or the cancellation fails, the reservation expires, which the submission reports.
  const quietly = (call: Promise<unknown>): Promise<unknown> => call.catch(() => undefined);
  const lost = new AbortController();
  async function renew(): Promise<void> {
    const deployment = await api.deployments.prepare(project, id);
    if (isActiveDeployment(deployment)) return;
    const message = deployment.failure?.message ?? `the up of project ${project} was cancelled`;
    lost.abort(new CliError(message, { code: deployment.failure?.code ?? "cancelled" }));
  }
  const renewal = setInterval(() => quietly(renew()), RENEWAL_MS);
  const cancel = (): Promise<unknown> => quietly(api.deployments.cancel(project, id));
  const interruption = onInterrupt(cancel);
  let isHeld = true;
  const handOver = (): void => {
    isHeld = false;
    clearInterval(renewal);
    interruption[Symbol.dispose]();
  };
  return {
    signal: lost.signal,
    handOver,
    async [Symbol.asyncDispose]() {
      if (isHeld) await cancel();
      handOver();
    },
  };
}
