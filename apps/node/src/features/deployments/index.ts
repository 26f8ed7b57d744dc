import type { DeploymentInfo } from "@flotilla/client";
import type { DeployChange } from "../../api/unit-changes.js";
import type { Engine } from "../../engine/engine.js";
import { withOriginPin } from "../../state/units/origin-pin.js";
import type { UnitResolver } from "../../state/units/unit-resolver.js";
import { backupsFeature } from "../backups/index.js";
import { containerStoreFeature } from "../container-store/index.js";
import { type Data, dataFeature } from "../data/index.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { IMAGE_RESERVATIONS, type Images, imagesFeature } from "../images/index.js";
import { closureController, ingressFeature, RESERVED_ROUTES } from "../ingress/index.js";
import { localPathsFeature } from "../local-paths/index.js";
import { networkFeature } from "../network/index.js";
import { podsFeature } from "../pods/index.js";
import {
  IMAGE_VERSIONS,
  PROJECT_LEFTOVERS,
  type Projects,
  projectsFeature,
  RESTORE_CHECKS,
  REVISION_DEPLOYMENTS,
} from "../projects/index.js";
import { restartsFeature } from "../restarts/index.js";
import { PROJECT_SCALING, scalingFeature } from "../scaling/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { isPathMissing, type Volumes, volumesFeature } from "../volumes/index.js";
import { deploymentClaims } from "./accept/claims.js";
import { containerNameFence } from "./accept/container-names.js";
import { Deployer } from "./accept/deployer.js";
import { whyNotRestorable } from "./accept/restorable.js";
import { reservationsOf } from "./accept/staged-images.js";
import { describeDeployment } from "./api/progress.js";
import { deployUnitChange } from "./api/unit-commands.js";
import { checkpointFindings, ExpiryController, openCheckpoints } from "./checkpoints/index.js";
import { type ProjectData, projectData } from "./checkpoints/project-data.js";
import { CopyController } from "./controller/copy-controller.js";
import { DeclarationController } from "./controller/declarations.js";
import { DeploymentController } from "./controller/deployment-controller.js";
import { clusterEffects } from "./controller/effects.js";
import { IdlePodController } from "./controller/idle-pods.js";
import { VerdictController } from "./controller/verdicts.js";
import { copyGrants } from "./copies/plan-copy.js";
import { copyResolver } from "./copies/rules.js";
import { deploymentFindings } from "./findings.js";
import { isJobOnDemand } from "./jobs-on-demand.js";
import { ProjectReader } from "./plan/project-reader.js";
import { holdController } from "./protection/holds.js";
import { reservedRoutes } from "./protection/reserve-routes.js";
import { DeploymentLog } from "./queue/deployment-log.js";
import { deploymentLeftovers } from "./queue/leftovers.js";
import { QUEUE_KINDS } from "./queue/queue.js";
import { DEPLOYMENT_KINDS } from "./records.js";
import { revertGate } from "./reverts/revert-gate.js";
import { deploymentRoutes } from "./routes.js";
import { Sweep } from "./sweep/sweep.js";

export { planIfAccepted } from "./accept/restorable.js";
export { isJob } from "./plan/is-job.js";
export type { ProjectUnit } from "./plan/project-reader.js";
export { groupWithPod } from "./plan/project-state.js";
export { updateStopOf } from "./plan/update-stop.js";
export { lastWorkedOf } from "./rollback/way-back.js";
export { groupsOf, isOfFolder, type Member, membersOf } from "./update/members.js";
export { servicesToUpdate } from "./update/services.js";
export { type TagUsers, tagUsersOf } from "./update/tag-users.js";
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
  constraint: { ...deploymentClaims, isJobOnDemand },
  needs: {
    backups: backupsFeature,
    containerStore: containerStoreFeature,
    data: dataFeature,
    images: imagesFeature,
    ingress: ingressFeature,
    localPaths: localPathsFeature,
    network: networkFeature,
    pods: podsFeature,
    projects: projectsFeature,
    restarts: restartsFeature,
    scaling: scalingFeature,
    secrets: secretsFeature,
    volumes: volumesFeature,
  },
  open: openDeployments,
};

async function openDeployments(context: FeatureContext, needs: Needs): Promise<Deployments> {
  const { ownership, confinement, writer, revisions, sources } = needs.projects;
  const { store, keys, view, models, planner, peers } = context;
  const { coordinator } = needs.data;
  const { digestOf, tags: imageTags } = needs.images;
  const { vault } = needs.secrets;
  const log = context.log.child({ part: "deployments" });

  const deployments = new DeploymentLog(context);
  const reader = new ProjectReader({ view, models, planner, ownership });
  const now = (): number => performance.now();
  const sweep = new Sweep({ store, keys, view, models, log, ownership, deployments, vault, now });
  const checkpoints = openCheckpoints(context);
  const deployer: Deployments["deployer"] = (resolvers) =>
    new Deployer({
      store,
      keys,
      view,
      models,
      ownership,
      confinement,
      writer,
      revisions,
      sources,
      deployments,
      reader,
      coordinator,
      resolvers,
      digestOf,
      imageTags,
      isPathMissing: (place) => isPathMissing(context, place),
    });

  function addControllers(engine: Engine, deployer: Deployer): void {
    const copies = new CopyController({
      store,
      keys,
      view,
      models,
      log,
      ownership,
      deployments,
      deployer,
      now: Date.now,
    });
    engine.addController("copies", copies);
    engine.addController("route holds", holdController({ store, keys, view, deployments }));
    const closures = closureController({ store, keys, view }, (project) =>
      deployments.hasSucceeded(project),
    );
    engine.addController("route closures", closures);
    const idlePods = new IdlePodController({ store, keys, view, models, log, deployments });
    engine.addController("idle pods", idlePods);

    const effects = clusterEffects(context, { ownership, revisions, coordinator });
    const controller = new DeploymentController({
      store,
      keys,
      view,
      models,
      planner,
      log,
      ownership,
      confinement,
      revisions,
      sources,
      deployments,
      deployer,
      reader,
      sweep,
      imageTags,
      effects,
      now,
    });
    engine.addController("deployments", controller);

    const declarations = new DeclarationController({
      store,
      keys,
      view,
      models,
      log,
      ownership,
      revisions,
      deployments,
      now,
    });
    engine.addController("declarations", declarations);

    const verdicts = new VerdictController({
      store,
      keys,
      view,
      models,
      log,
      ownership,
      revisions,
      deployments,
      reader,
      now,
    });
    engine.addController("verdicts", verdicts);
    engine.addController("sweep", sweep);
    const expiry = {
      store,
      keys,
      view,
      models,
      log,
      ownership,
      revisions,
      deployments,
      now: Date.now,
    };
    engine.addController("checkpoint expiry", new ExpiryController(expiry));
  }

  // The resolvers of all features are known only at the start.
  let allResolvers: readonly UnitResolver[] = [];
  const deployChange: DeployChange = (change, command) =>
    deployUnitChange(change, command, {
      view,
      models,
      ownership,
      deployments,
      deployer: deployer(allResolvers),
    });
  return {
    unitRoutes: { deployChange },
    checks: {
      cluster: () => [...checkpointFindings(view), ...deploymentFindings({ view, deployments })],
    },
    contributions: [
      ...checkpoints.contributions,
      PROJECT_SCALING.contribute(deployChange),
      RESTORE_CHECKS.contribute((project, revision) =>
        whyNotRestorable(deployer(allResolvers), project, revision),
      ),
      IMAGE_VERSIONS.contribute((project, reference, digest) =>
        imageTags.storedVersionOf(reference, digest, project),
      ),
      REVISION_DEPLOYMENTS.contribute((project) => deployments.list(project)),
      IMAGE_RESERVATIONS.contribute(reservationsOf(deployments, view)),
      RESERVED_ROUTES.contribute(() => reservedRoutes(view)),
      PROJECT_LEFTOVERS.contribute(copyGrants({ view, writer })),
      PROJECT_LEFTOVERS.contribute({ remove: (project) => sweep.beforeRemoval(project) }),
      PROJECT_LEFTOVERS.contribute(deploymentLeftovers(context, deployments)),
    ],
    capabilities: context.member.isWorker
      ? []
      : ["kept-settings", "forced-reverts", "releases", "deployed-revisions", "pre-start"],
    resolver: Object.assign(withOriginPin(copyResolver({ view, models, ownership }), view), {
      fence: containerNameFence({ view, models, keys, ownership }),
    }),
    rolloutGate: revertGate({ view, models }),
    list: (project) =>
      deployments.list(project).map((stored) => describeDeployment(stored, context)),
    dataOf: (project) => projectData(project, { view, models, ownership, revisions, reader }),
    deployer,
    start(running) {
      const { router, engine, resolvers } = running;
      allResolvers = resolvers;
      checkpoints.start(running);
      deploymentRoutes(router, deployer(resolvers), {
        store,
        keys,
        view,
        models,
        peers,
        imageTags,
        ownership,
        revisions,
        writer,
        deployments,
        reader,
        resolvers,
      });
      if (engine) addControllers(engine, deployer(resolvers));
    },
  };
}
