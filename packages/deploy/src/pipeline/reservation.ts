import { ClientError, type PostPreparation } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { callOptions, type DeployContext } from "../context.js";
import { DeployError } from "../errors.js";

/** The cluster ends a reservation after 30 s without renewal. */
const RENEWAL_MS = 5_000;

/** Keeps other deployments of a project waiting while this one builds and uploads. */
export interface Reservation extends AsyncDisposable {
  /** Aborts with the caller's signal, or once the reservation is found to be cancelled or expired. */
  readonly signal: AbortSignal;
  /** Returns the error to throw for a failed step: `cancelled` if the reservation's end has caused it. */
  explain(error: unknown): Promise<unknown>;
  /** The cluster has taken over, so disposal no longer cancels the deployment. */
  handOver(): void;
}

/** Reserves a project. Rejects with `deployment-in-progress` unless `after` is its newest deployment. */
export async function reserve(
  { api, signal }: Pick<DeployContext, "api" | "signal">,
  project: string,
  id: string,
  body: Pick<PostPreparation, "after" | "folder" | "copy">,
): Promise<Reservation> {
  // If a renewal or the cancellation fails, the reservation expires, which the submission reports.
  const quietly = (call: Promise<unknown>): Promise<unknown> => call.catch(() => undefined);
  try {
    await api.deployments.prepare(project, id, body, callOptions({ signal }));
  } catch (error) {
    // The cluster may have received the request.
    if (signal?.aborted) await quietly(api.deployments.cancel(project, id));
    throw error;
  }
  const lost = new AbortController();
  async function renew(): Promise<void> {
    const deployment = await api.deployments.prepare(project, id);
    if (isActiveDeployment(deployment)) return;
    const message = deployment.failure?.message ?? `the up of project ${project} was cancelled`;
    lost.abort(new DeployError("cancelled", message));
  }
  async function explain(error: unknown): Promise<unknown> {
    if (!ClientError.is(error) || error.code !== "project-conflict") return error;
    await quietly(renew());
    if (!lost.signal.aborted) return error;
    return new DeployError("cancelled", error.message, { hint: error.hint, cause: error });
  }
  const renewal = setInterval(() => quietly(renew()), RENEWAL_MS);
  let cancelling: Promise<unknown> | undefined;
  function cancel(): Promise<unknown> {
    cancelling ??= quietly(api.deployments.cancel(project, id));
    return cancelling;
  }
  // Free the project at once, even if the step in progress takes longer to stop.
  signal?.addEventListener("abort", cancel);
  let isHeld = true;
  const handOver = (): void => {
    isHeld = false;
    clearInterval(renewal);
    signal?.removeEventListener("abort", cancel);
  };
  return {
    signal: signal ? AbortSignal.any([signal, lost.signal]) : lost.signal,
    explain,
    handOver,
    async [Symbol.asyncDispose]() {
      if (isHeld) await cancel();
      handOver();
    },
  };
}
