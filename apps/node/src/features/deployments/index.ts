import { type DeploymentInfo, isActiveDeployment, SOURCES_CAPABILITY } from "@flotilla/client";
import { withOriginPin } from "../../state/origin-pin.js";
import { hasInheritedHash, IN_PLACE_CAPABILITY } from "../../state/unit-hash.js";
import type { UnitResolver } from "../../state/unit-resolver.js";
import { containerStoreFeature } from "../container-store/index.js";
import type { Contributed } from "../contributions.js";
import { type Data, dataFeature } from "../data/index.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { IMAGE_RESERVATIONS, type Images, imagesFeature } from "../images/index.js";
import { ingressFeature, RESERVED_ROUTES } from "../ingress/index.js";
import { podsFeature } from "../pods/index.js";
import {
  DECLARATIONS_CAPABILITY,
  PROJECT_LEFTOVERS,
  type Projects,
  projectsFeature,
  RESTORE_CHECKS,
  WORKING_SERVICES,
} from "../projects/index.js";
import { restartsFeature } from "../restarts/index.js";
import { scalingFeature } from "../scaling/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { type Volumes, volumesFeature } from "../volumes/index.js";
import { deploymentClaims } from "./accept/claims.js";
import { containerNameFence } from "./accept/container-names.js";
import { Deployer } from "./accept/deployer.js";
import { whyNotRestorable } from "./accept/restorable.js";
import { reservationsOf } from "./accept/staged-images.js";
import { describeDeployment } from "./api/progress.js";
import { openCheckpoints } from "./checkpoints/index.js";
import { type ProjectData, projectData } from "./checkpoints/project-data.js";
import { CopyController } from "./controller/copy-controller.js";
import { DeclarationController } from "./controller/declarations.js";
import { DeploymentController } from "./controller/deployment-controller.js";
import { clusterEffects, lastFilesLeftovers } from "./controller/effects.js";
import { copyGrants } from "./copies/plan-copy.js";
import { COPIES_CAPABILITY, copyResolver } from "./copies/rules.js";
import { templateOf } from "./plan/names.js";
import { ProjectReader } from "./plan/project-reader.js";
import { SELECTION_CAPABILITY } from "./plan/selection.js";
import { holdController } from "./protection/holds.js";
import { reservedRoutes } from "./protection/reserve-routes.js";
import { DeploymentLog } from "./queue/deployment-log.js";
import { deploymentLeftovers } from "./queue/leftovers.js";
import { QUEUE_CAPABILITY, QUEUE_KINDS } from "./queue/queue.js";
import { DEPLOYMENT_KINDS, DEPLOYMENTS_CAPABILITY } from "./records.js";
import { workingGroups } from "./rollback/working-groups.js";
import { deploymentRoutes } from "./routes.js";

export { instanceLike, templateOf } from "./plan/names.js";
export type { ProjectUnit } from "./plan/project-reader.js";
export { updateStopOf } from "./plan/update-stop.js";
export { isJob } from "./plan/wanted.js";
export { declaredService } from "./rollback/declared-service.js";
export type { Deployer, ProjectData };

/** The services that deployments offer to other features. */
export interface Deployments extends Feature {
  /** Lists a project's last deployments, oldest first, without their containers. */
  readonly list: (project: string) => DeploymentInfo[];
  readonly dataOf: (project: string) => ProjectData;
  deployer(resolvers: readonly UnitResolver[]): Deployer;
}

interface Needs extends Readonly<Record<string, Feature>> {
  readonly data: Data;
  readonly images: Images;
  readonly projects: Projects;
  readonly secrets: Secrets;
  readonly volumes: Volumes;
}

/** Deployments: one planner and one controller for every change of a Compose project. */
export const deploymentsFeature: FeatureDefinition<Deployments, Needs> = {
  name: "deployments",
  kinds: { ...DEPLOYMENT_KINDS, ...QUEUE_KINDS },
  constraint: deploymentClaims,
  needs: {
    containerStore: containerStoreFeature,
    data: dataFeature,
    images: imagesFeature,
    ingress: ingressFeature,
    pods: podsFeature,
    projects: projectsFeature,
    restarts: restartsFeature,
    scaling: scalingFeature,
    secrets: secretsFeature,
    volumes: volumesFeature,
  },
  capabilityUsers: {
    [IN_PLACE_CAPABILITY]: ({ units }) =>
      [...units]
        .filter(([name, { value }]) => templateOf(name) === name && hasInheritedHash(value.content))
        .map(([name]) => `${name}, until flotilla compose up --force-recreate recreates it`),
    [DEPLOYMENTS_CAPABILITY]: ({ records }) =>
      [...records.deployment].flatMap(([key, { value }]) =>
        isActiveDeployment(value) ? `a deployment of project ${key.split("/")[0]}` : [],
      ),
    [QUEUE_CAPABILITY]: ({ records }) =>
      [...records.deployment].flatMap(([key, { value }]) =>
        isActiveDeployment(value) && value.action === "rm"
          ? `the ${value.action} in project ${key.split("/")[0]}`
          : [],
      ),
    [COPIES_CAPABILITY]: ({ records }) =>
      [...records.project].flatMap(([name, { value }]) =>
        value.copy && value.copy.state !== "removed" ? `the copy ${name}` : [],
      ),
  },
  open: openDeployments,
};

async function openDeployments(
  context: FeatureContext,
  needs: Needs,
  contributed: Contributed,
): Promise<Deployments> {
  const { ownership, confinement, writer, revisions, sources } = needs.projects;
  const parts = {
    ...context,
    ownership,
    confinement,
    writer,
    revisions,
    sources,
    leftovers: contributed.to(PROJECT_LEFTOVERS),
    log: context.log.child({ part: "deployments" }),
    coordinator: needs.data.coordinator,
    deployments: new DeploymentLog(context),
    reader: new ProjectReader({ ...context, ownership }),
  };
  const checkpoints = openCheckpoints(parts);
  const deployer: Deployments["deployer"] = (resolvers) =>
    new Deployer({ ...parts, resolvers, digestOf: needs.images.digestOf });
  let allResolvers: readonly UnitResolver[] = [];
  return {
    checks: checkpoints.checks,
    contributions: [
      ...checkpoints.contributions,
      WORKING_SERVICES.contribute((project) => workingGroups(project, parts, Date.now())),
      RESTORE_CHECKS.contribute((project, revision) =>
        whyNotRestorable(deployer(allResolvers), project, revision),
      ),
      IMAGE_RESERVATIONS.contribute(reservationsOf(parts.deployments, context.view)),
      RESERVED_ROUTES.contribute(() => reservedRoutes(context.view)),
      PROJECT_LEFTOVERS.contribute(copyGrants(parts)),
      PROJECT_LEFTOVERS.contribute(lastFilesLeftovers({ ...parts, vault: needs.secrets.vault })),
      PROJECT_LEFTOVERS.contribute(deploymentLeftovers(context, parts.deployments)),
    ],
    capabilities: context.member.isWorker
      ? [IN_PLACE_CAPABILITY]
      : [
          IN_PLACE_CAPABILITY,
          DEPLOYMENTS_CAPABILITY,
          QUEUE_CAPABILITY,
          COPIES_CAPABILITY,
          SELECTION_CAPABILITY,
          SOURCES_CAPABILITY,
          DECLARATIONS_CAPABILITY,
        ],
    resolver: Object.assign(withOriginPin(copyResolver(parts), context.view), {
      fence: containerNameFence(parts),
    }),
    list: (project) =>
      parts.deployments.list(project).map((one) => describeDeployment(one, context)),
    dataOf: (project) => projectData(project, parts),
    deployer,
    start(running) {
      const { router, engine, resolvers } = running;
      allResolvers = resolvers;
      checkpoints.start(running);
      deploymentRoutes(router, { ...parts, resolvers, digestOf: needs.images.digestOf });
      const copies = { ...parts, deployer: deployer(resolvers), now: Date.now };
      engine?.addController("copies", new CopyController(copies));
      engine?.addController("route holds", holdController(parts));
      const effects = clusterEffects({ ...parts, vault: needs.secrets.vault });
      const now = (): number => performance.now();
      engine?.addController("deployments", new DeploymentController({ ...parts, effects, now }));
      engine?.addController("declarations", new DeclarationController({ ...parts, now }));
    },
  };
}
