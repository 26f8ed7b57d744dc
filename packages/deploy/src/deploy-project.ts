import type { Client } from "@flotilla/client";
import { observe } from "./observe.js";
import type { DeployOptions } from "./options.js";
import { runPipeline } from "./pipeline/run-pipeline.js";
import { composeSource } from "./up/compose-source.js";
import { conclude } from "./up/conclude.js";
import type { DeployResult } from "./up/deploy-result.js";
import type { ProjectPlan } from "./up/project-plan.js";

/**
 * Deploys a Compose project, as `flotilla compose up` does. It loads the files, waits for the project's
 * other deployments, builds and pulls images, uploads secrets and local paths, and follows the deployment
 * until the containers are healthy and ingress has their routes.
 *
 * Rejects with a `DeployError`, with a `ComposeError` for a faulty file, or with a `ClientError` for
 * a failed request or build.
 *
 * @example
 * ```ts
 * const { plan } = await deployProject(client, { directory: "/srv/shop", onEvent: console.log });
 * ```
 */
export function deployProject(client: Client, options: DeployOptions): Promise<DeployResult> {
  return observe(client, options, async (context) =>
    conclude(context, await runPipeline(context, composeSource(options), "follow")),
  );
}

/**
 * Returns what {@link deployProject} would do now, after the same checks. It changes nothing, and does not
 * wait for other deployments.
 *
 * @example
 * ```ts
 * const { services } = await planProject(client, { directory: "/srv/shop" });
 * ```
 */
export function planProject(client: Client, options: DeployOptions): Promise<ProjectPlan> {
  return observe(client, options, async (context) => {
    const { proposal } = await runPipeline(context, composeSource(options), "plan");
    return proposal.planned.plan;
  });
}
