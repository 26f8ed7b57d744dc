import type { Client, DeploymentInfo } from "@flotilla/client";
import { followToEnd } from "./deployment/follow.js";
import { observe } from "./observe.js";
import type { DeployOptions, ObserveOptions } from "./options.js";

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
  { project, id }: Pick<DeploymentInfo, "project" | "id">,
  options: ObserveOptions & Pick<DeployOptions, "accept"> = {},
): Promise<DeploymentInfo> {
  return observe(client, options, (context) =>
    followToEnd(context, { deployment: { project, id } }),
  );
}
