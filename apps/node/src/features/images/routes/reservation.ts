import type { Call } from "../../../api/router.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { TagDigests } from "../project-tags.js";

/** The deployments that builds and pulls work for. */
export interface Reservations {
  /** Throws NodeError if a project's deployment has ended. */
  refuseEnded(project: string, deployment: string): void;
  /** Hands images to a deployment. Throws NodeError if it has ended. */
  stage(project: string, deployment: string, images: TagDigests): Promise<void>;
}

/** The part of a job's options that ties it to a deployment. */
export interface ReservedJob {
  readonly signal: AbortSignal;
  /** If it is set, the job calls it instead of changing the project's own digests. */
  readonly stage?: ((images: TagDigests) => Promise<void>) | undefined;
}

/**
 * Runs a build or a pull, and aborts it once the deployment that the call names has ended. Its tag could
 * otherwise replace that of a later deployment.
 */
export async function whileReserved<T>(
  { query, caller, signal }: Pick<Call, "query" | "caller" | "signal">,
  options: { readonly view: ClusterView; readonly reservations: readonly Reservations[] },
  work: (job: ReservedJob) => Promise<T>,
): Promise<T> {
  const project = caller.project ?? query.get("project");
  const deployment = query.get("deployment");
  if (project === null || deployment === null) return work({ signal });

  const ended = new AbortController();
  const check = (): void => {
    try {
      for (const one of options.reservations) one.refuseEnded(project, deployment);
    } catch (error) {
      ended.abort(error);
    }
  };
  const stopListening = options.view.onChange(check);
  try {
    check();
    ended.signal.throwIfAborted();
    const [keeper] = options.reservations;
    return await work({
      signal: AbortSignal.any([signal, ended.signal]),
      stage: keeper && ((images) => keeper.stage(project, deployment, images)),
    });
  } catch (error) {
    throw ended.signal.aborted ? ended.signal.reason : error;
  } finally {
    stopListening();
  }
}
