import { backgroundTask } from "../../../background-task.js";
import { NodeError } from "../../../errors.js";
import { removeStoreKeys } from "../../container-store/index.js";
import { type Coordinator, holderOfDeployment } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { areRoutesLoading, ClusterRoutes, outdatedProxies } from "../../ingress/index.js";
import { listData, type Ownership, ownedVolumes, type Projects } from "../../projects/index.js";
import { removeVolume } from "../../volumes/index.js";
import type { Effects } from "./step-run.js";
import { unusedCheckoutLinks } from "./unused-links.js";

/** The parts of other features that effects use. */
export interface EffectsOptions {
  readonly ownership: Ownership;
  readonly revisions: Projects["revisions"];
  readonly coordinator: Coordinator;
}

/** Returns the effects on a real cluster. */
export function clusterEffects(context: FeatureContext, options: EffectsOptions): Effects {
  const { peers, view, models } = context;
  const { ownership } = options;
  const path = (unit: string) => `/flotilla/v1/local/units/${encodeURIComponent(unit)}` as const;
  const routes = new ClusterRoutes(view, models);
  return {
    areRoutesLoading: () => areRoutesLoading(view, routes),
    outdatedProxies: () => outdatedProxies(view, routes),
    prepareUpdate: (...update) => context.successors.ofUpdate(...update),
    prepareData: (...request) => options.coordinator.prepare(...request),

    // A container that has just exited, or whose machine is down, needs no timeout.
    async setStopTimeout(unit, machine, timeoutMs) {
      const request = { route: `PUT ${path(unit)}/stop-timeout`, body: { timeoutMs } } as const;
      const response = await peers.open(machine, request).catch(ignoreRefusal);
      response?.resume();
    },

    async cleanUp(project, { volumes, keys }, deployment) {
      async function isCurrent(): Promise<boolean> {
        await view.refresh();
        return view.records.deployment.get(deployment)?.value.phase === "running";
      }

      /** Removes a volume of the project, unless the deployment has been cancelled. */
      async function removeOwnVolume(volume: string): Promise<void> {
        if (!(await isCurrent())) return;
        if (!ownedVolumes(project, { view, models, ownership }).has(volume)) return;
        await removeVolume(context, volume, {}, holderOfDeployment(deployment));
      }

      for (const volume of volumes) await removeOwnVolume(volume);

      // A link that cannot be removed now stays for the next deployment.
      const revisions = await options.revisions.read(project);
      const data = listData(project, { view, models, ownership });
      for (const link of unusedCheckoutLinks(data, revisions)) {
        await backgroundTask(context.log, `remove the unused link ${link}`).watch(
          removeOwnVolume(link),
        );
      }

      if (keys && (await isCurrent())) await removeStoreKeys(project, context);
    },
  };
}

function ignoreRefusal(error: unknown): undefined {
  if (!NodeError.is(error)) throw error;
  return undefined;
}
