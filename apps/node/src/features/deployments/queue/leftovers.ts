import { isActiveDeployment } from "@flotilla/client/internal";
import { storesPrefix } from "../../../state/units/container-stores.js";
import type { FeatureContext } from "../../feature.js";
import { cannotRemove, type ProjectLeftovers } from "../../projects/index.js";
import type { DeploymentLog } from "./deployment-log.js";

/** Deletes a removed project's deployments. The keys of its store are data, so they refuse the removal. */
export function deploymentLeftovers(
  { store, keys, view }: Pick<FeatureContext, "store" | "keys" | "view">,
  deployments: DeploymentLog,
): ProjectLeftovers {
  return {
    async check(project) {
      if (deployments.list(project).some(({ record }) => isActiveDeployment(record))) {
        const hint = `flotilla compose -p ${project} cancel`;
        throw cannotRemove(project, "a deployment is in progress", hint);
      }

      const prefix = `${storesPrefix(keys)}${project}/`;
      if ((await store.range(prefix, { prefix: true, limit: 1 })).kvs.length === 0) return;
      const hint = `flotilla kv del --prefix ${prefix} deletes them`;
      throw cannotRemove(project, "its containers have left keys in the store", hint);
    },
    async remove(project) {
      const success = deployments.list(project).flatMap((stored) => deployments.deletions(stored));
      const { revision } = await store.txn({ compare: [], success });
      await view.reaches(revision);
    },
  };
}
