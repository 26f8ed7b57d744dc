import type { Client, DeploymentInfo, DeploymentPlan, ImageCheck } from "@flotilla/client";
import { type UpdateChoices, updateSource } from "./images/update-source.js";
import { observe } from "./observe.js";
import type { ConsentOptions, DeployOptions, ObserveOptions } from "./options.js";
import { runPipeline } from "./pipeline/run-pipeline.js";

/** Options of {@link updateProject}. `environment` locates the logins for image registries. */
export interface UpdateOptions
  extends UpdateChoices,
    ObserveOptions,
    ConsentOptions,
    Pick<DeployOptions, "environment"> {
  /** Only checks the images and plans. */
  readonly dryRun?: boolean | undefined;
}

/** The result of {@link updateProject}. */
export interface UpdateResult {
  readonly images: readonly ImageCheck[];
  /** Absent if no image is newer. */
  readonly plan: DeploymentPlan | undefined;
  /** The last state of the deployment. It is absent if no image is newer, and after a dry run. */
  readonly deployment: DeploymentInfo | undefined;
}

/**
 * Deploys the images that a project's tags name now, as `flotilla compose update` does. It reads no file
 * of the project.
 *
 * @example
 * ```ts
 * const { images } = await updateProject(client, { project: "shop" });
 * ```
 */
export function updateProject(client: Client, options: UpdateOptions): Promise<UpdateResult> {
  return observe(client, options, async (context) => {
    const lastStep = options.dryRun ? "plan" : "follow";
    const { proposal, deployment } = await runPipeline(context, updateSource(options), lastStep);
    return { images: proposal.images, plan: proposal.plan, deployment };
  });
}
