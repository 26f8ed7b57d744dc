import { containerStoreFeature } from "../container-store/index.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Images, imagesFeature } from "../images/index.js";
import { podsFeature } from "../pods/index.js";
import { type Projects, projectsFeature } from "../projects/index.js";
import { restartsFeature } from "../restarts/index.js";
import { scalingFeature } from "../scaling/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { volumesFeature } from "../volumes/index.js";
import { DeploymentController } from "./controller/deployment-controller.js";
import { clusterEffects } from "./controller/effects.js";
import { DeploymentLog } from "./deployment-log.js";
import { ProjectReader } from "./project-reader.js";
import { DEPLOYMENT_KINDS, DEPLOYMENTS_CAPABILITY } from "./records.js";
import { deploymentRoutes } from "./routes.js";

interface Needs extends Readonly<Record<string, Feature>> {
  readonly images: Images;
  readonly projects: Projects;
  readonly secrets: Secrets;
}

/** Deployments: one planner and one controller for every change of a Compose project. */
export const deploymentsFeature: FeatureDefinition<Feature, Needs> = {
  name: "deployments",
  kinds: DEPLOYMENT_KINDS,
  needs: {
    containerStore: containerStoreFeature,
    images: imagesFeature,
    pods: podsFeature,
    projects: projectsFeature,
    restarts: restartsFeature,
    scaling: scalingFeature,
    secrets: secretsFeature,
    volumes: volumesFeature,
  },
  open: openDeployments,
};

async function openDeployments(context: FeatureContext, needs: Needs): Promise<Feature> {
  const { ownership, confinement, writer, revisions } = needs.projects;
  const parts = {
    ...{ ...context, ownership, confinement, writer, revisions },
    log: context.log.child({ part: "deployments" }),
    deployments: new DeploymentLog(context),
    reader: new ProjectReader({ ...context, ownership }),
  };
  return {
    capabilities: context.member.isWorker ? [] : [DEPLOYMENTS_CAPABILITY],
    start({ router, engine, resolvers }) {
      deploymentRoutes(router, { ...parts, resolvers, digestOf: needs.images.digestOf });
      const effects = clusterEffects({ ...parts, vault: needs.secrets.vault });
      const now = (): number => performance.now();
      engine?.addController("deployments", new DeploymentController({ ...parts, effects, now }));
    },
  };
}
