import { randomUUID } from "node:crypto";
import { ClientError } from "@flotilla/client";
import { prepare } from "../../../projects/deployment/reservation.js";
import { type Invocation, projectNameOf } from "../../../projects/invocation.js";
import type { UpOptions } from "../../../projects/up/options.js";

/** The user waits for the error of the `up` meanwhile. */
const REPORT_MS = 5_000;

/**
 * Tells the cluster of an `up` that has failed before it became a deployment. The `rollback` in
 * `up || rollback` would otherwise undo the `up` before it. Never rejects: the first error counts.
 */
export async function reportFailure(
  invocation: Invocation,
  services: readonly string[],
  { dryRun }: UpOptions,
  error: unknown,
  known: { readonly project?: string; readonly id?: string } = {},
): Promise<void> {
  if (dryRun || (ClientError.is(error) && error.code === "unreachable")) return;
  try {
    // If the files do not even give a name, `rollback` fails on them too.
    const { project = await projectNameOf(invocation), id = randomUUID() } = known;
    const signal = AbortSignal.timeout(REPORT_MS);
    await prepare(invocation.context.api, project, id, { failed: true, services }, { signal });
  } catch {
    // The project is new or has another deployment.
  }
}
