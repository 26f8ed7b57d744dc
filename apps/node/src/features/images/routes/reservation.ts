import type { Call } from "../../../api/router.js";
import type { ClusterView } from "../../../state/cluster-view.js";

/** Throws NodeError if a project's deployment has ended. */
export type ReservationCheck = (project: string, deployment: string) => void;

/**
 * Runs a build or a pull, and aborts it once the deployment that the call names has ended. Its tag could
 * otherwise replace that of a later deployment.
 */
export async function whileReserved<T>(
  { query, caller, signal }: Pick<Call, "query" | "caller" | "signal">,
  options: { readonly view: ClusterView; readonly reservations: readonly ReservationCheck[] },
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const project = caller.project ?? query.get("project");
  const deployment = query.get("deployment");
  if (project === null || deployment === null) return work(signal);
  const ended = new AbortController();
  const check = (): void => {
    try {
      for (const refuseEnded of options.reservations) refuseEnded(project, deployment);
    } catch (error) {
      ended.abort(error);
    }
  };
  const stopListening = options.view.onChange(check);
  try {
    check();
    ended.signal.throwIfAborted();
    return await work(AbortSignal.any([signal, ended.signal]));
  } catch (error) {
    throw ended.signal.aborted ? ended.signal.reason : error;
  } finally {
    stopListening();
  }
}
