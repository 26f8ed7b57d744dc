import assert from "node:assert";
import type { Client, DeploymentRequest, SubmittedDeployment } from "@flotilla/client";
import { observe } from "./observe.js";
import type { ConsentOptions, ObserveOptions } from "./options.js";
import { runPipeline } from "./pipeline/run-pipeline.js";
import type { Source } from "./pipeline/source.js";

/** Options of {@link submitRequest}. */
export interface RequestOptions extends ObserveOptions, ConsentOptions {
  readonly project: string;
  readonly request: DeploymentRequest;
  /** The `digest` of a plan. The cluster refuses the request if its plan has changed since. */
  readonly expected?: string | undefined;
}

/**
 * Submits a request that needs no files, such as a rollback or a restart, as soon as it is its turn.
 * `followDeployment` waits for its end.
 *
 * @example
 * ```ts
 * const { deployment } = await submitRequest(client, { project: "shop", request: { action: "rollback" } });
 * await followDeployment(client, deployment);
 * ```
 */
export function submitRequest(
  client: Client,
  options: RequestOptions,
): Promise<SubmittedDeployment> {
  const { project, request, expected } = options;
  const source: Source = {
    kind: request.action === "up" || request.action === "update" ? "release" : "operation",
    project: () => project,
    plan: async () => ({ request, expected }),
  };
  return observe(client, options, async (context) => {
    const { submitted } = await runPipeline(context, source, "submit");
    assert(submitted, "a plain request is never up to date");
    return submitted;
  });
}
