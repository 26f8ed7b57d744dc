import { ClientError } from "@flotilla/client";
import type { DeployContext } from "../context.js";

/** The user waits for the error of the `up` meanwhile. */
const REPORT_MS = 5_000;

/** An `up` that has failed before it became a deployment. */
export interface FailedUp {
  readonly project: string;
  /** The source that `--from` names. */
  readonly from?: string | undefined;
  readonly error: unknown;
  readonly id: string;
}

/**
 * Tells the cluster of a failed `up`. The `rollback` in `up || rollback` would otherwise undo the `up`
 * before it, and a plain `up` after a failed `up --from` would mount the source's data. Never rejects: the first error counts.
 */
export async function reportFailure(
  context: Pick<DeployContext, "api" | "callerSignal">,
  { project, id, from, error }: FailedUp,
): Promise<void> {
  // The name of a copy is reserved even if the user has interrupted the command.
  const callerSignal = from === undefined ? context.callerSignal : undefined;
  if (callerSignal?.aborted || (ClientError.is(error) && error.code === "unreachable")) return;
  try {
    const timeout = AbortSignal.timeout(REPORT_MS);
    const signal = callerSignal ? AbortSignal.any([callerSignal, timeout]) : timeout;
    const body = { failed: true, ...(from !== undefined && { copy: { from } }) };
    await context.api.deployments.prepare(project, id, body, { signal });
  } catch {
    // The project is new or has another deployment.
  }
}
