import type { DeploymentRequest, SubmittedDeployment } from "@flotilla/client";
import { submitRequest } from "@flotilla/deploy";
import type { Context } from "../../command-context.js";
import { interruptibly } from "../../local-process/on-interrupt.js";
import { consentOptions, printingOptions } from "../deploy-context.js";
import { follow } from "./follow.js";

/**
 * Submits a request as soon as the project has no other deployment. With `expected`, the digest of a
 * plan, the cluster refuses the request if its plan has changed.
 */
export async function submitInTurn(
  context: Context,
  project: string,
  request: DeploymentRequest,
  expected?: string,
): Promise<SubmittedDeployment> {
  const options = { project, request, expected, ...consentOptions(context) };
  return interruptibly((signal) =>
    submitRequest(context.api, { ...options, ...printingOptions(context, { signal }) }),
  );
}

/** Submits a request, and prints its progress until it has ended. Rejects with its failure. */
export async function deploy(
  context: Context,
  project: string,
  request: DeploymentRequest,
): Promise<SubmittedDeployment> {
  const submitted = await submitInTurn(context, project, request);
  await follow(context, submitted);
  return submitted;
}
