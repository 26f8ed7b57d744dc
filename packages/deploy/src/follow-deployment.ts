import type { Client, DeploymentInfo, DeploymentPlan } from "@flotilla/client";
import { observe } from "./observe.js";
import type { ConsentOptions, ObserveOptions } from "./options.js";
import { followToEnd } from "./pipeline/follow.js";

/** Options of {@link followDeployment}. */
export interface FollowOptions extends ObserveOptions, Pick<ConsentOptions, "accept"> {
  /** The plan that the submission has returned. Its warnings then come while it can still be cancelled. */
  readonly plan?: DeploymentPlan | undefined;
}

/**
 * Follows a deployment of any kind until it has ended, such as one that an aborted `deployProject` has
 * submitted. Resolves with its last state. Rejects with the code `deployment-failed` or `cancelled` unless
 * it is done, and with `left-undone` for undone work that `accept` does not name.
 *
 * @example
 * ```ts
 * await followDeployment(client, { project: "shop", id }, { onEvent: console.log });
 * ```
 */
export function followDeployment(
  client: Client,
  deployment: Pick<DeploymentInfo, "project" | "id">,
  options: FollowOptions = {},
): Promise<DeploymentInfo> {
  return observe(client, options, (context) =>
    followToEnd(context, { deployment, plan: options.plan }),
  );
}
