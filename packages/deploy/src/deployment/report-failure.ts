import { randomUUID } from "node:crypto";
import { ClientError } from "@flotilla/client";
import { anySignal } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import { prepare } from "./reservation.js";

/** The user waits for the error of the `up` meanwhile. */
const REPORT_MS = 5_000;

/** An `up` that has failed before it became a deployment. */
export interface FailedUp {
  /** Finds the project's name. If the files do not even give one, `rollback` fails on them too. */
  readonly findProject: () => string | Promise<string>;
  /** The services that it names. */
  readonly services: readonly string[];
  readonly error: unknown;
  readonly id?: string;
}

/**
 * Tells the cluster of a failed `up`. The `rollback` in `up || rollback` would otherwise undo the `up`
 * before it. Never rejects: the first error counts.
 */
export async function reportFailure(
  context: Pick<DeployContext, "api" | "callerSignal">,
  { findProject, services, error, id = randomUUID() }: FailedUp,
): Promise<void> {
  if (context.callerSignal?.aborted || (ClientError.is(error) && error.code === "unreachable"))
    return;
  try {
    const project = await findProject();
    const signal = anySignal([context.callerSignal, AbortSignal.timeout(REPORT_MS)]);
    await prepare(context.api, project, id, { failed: true, services }, { signal });
  } catch {
    // The project is new or has another deployment.
  }
}
