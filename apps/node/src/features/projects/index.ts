import { type Contributed, ExtensionPoint } from "../contributions.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { scalingFeature } from "../scaling/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { volumesFeature } from "../volumes/index.js";
import { projectGate } from "./access/index.js";
import { Confinement, checkRoute, confinementHook } from "./confinement/index.js";
import { ProjectController } from "./controller.js";
import { Ownership } from "./ownership.js";
import { ProjectWriter } from "./project-writer.js";
import { PROJECT_KINDS } from "./records.js";
import type { ProjectLeftovers } from "./removal.js";
import { type ExternalNetworks, type NetworkCheck, resourceRoutes } from "./resource-routes.js";
import type { VersionSource } from "./revisions/image-versions.js";
import {
  type CheckpointSource,
  type DeploymentSource,
  type RestoreCheck,
  RevisionLog,
} from "./revisions/revision-log.js";
import { Revocations } from "./revocations.js";
import { projectRoutes } from "./routes.js";
import { sourceRoute } from "./sources/route.js";
import { SourceStore } from "./sources/source-store.js";

export { withWritablePaths } from "./confinement/linked-paths.js";
export { checkDefinitions } from "./conflicts.js";
export * from "./declaration/index.js";
export { isNetworkGranted, readHost } from "./grants.js";
export { oldFieldsOf, withoutOldFields } from "./import/old-records.js";
export { accessOfProjects, type ProjectAccess, withoutRevoked } from "./later-access.js";
export { type CopyRecord, isProjectName } from "./records.js";
export { cannotRemove, type ProjectLeftovers, removeProject } from "./removal.js";
export { inNamespace, resourceId, resourcesOf } from "./resources.js";
export type { RevisionRequest } from "./revisions/acceptance.js";
export {
  changedServices,
  deployedGroups,
  describeServices,
  isAutoscaled,
  type UnitGroup,
  unchangedGroups,
  versionOf,
} from "./revisions/deployed-state.js";
export type { Origin, RevisionListing, StoredRevision } from "./revisions/records.js";
export { restoreOf } from "./revisions/restore.js";
export { lastFilesKey, retainedBy } from "./revisions/retention.js";
export type { Acceptance } from "./revisions/revision-log.js";
export { nameOf } from "./routes.js";
export { type SourceRecord, sourceInfoOf } from "./sources/records.js";
export { ProjectSourceSchema } from "./sources/schema.js";
export { withSourceScope } from "./sources/scope.js";
export { hasGoodVersions, lastGoodRelease, releasesOf } from "./verdicts/releases.js";
export { storedVerdicts } from "./verdicts/store.js";
export {
  type DeploymentEvidence,
  type Evidence,
  PROOF_MS,
  withEvidence,
} from "./verdicts/transitions.js";
export { runnableGroups, versionId } from "./verdicts/versions.js";
export type { ExternalNetworks, Ownership, SourceStore };

/** The records of other features that the removal of a project deletes. */
export const PROJECT_LEFTOVERS: ExtensionPoint<ProjectLeftovers> = new ExtensionPoint();
/** The checkpoints of revisions. A revision is kept for as long as it has one. */
export const REVISION_CHECKPOINTS: ExtensionPoint<CheckpointSource> = new ExtensionPoint();
/** The deployments whose progress decides the results of revisions. */
export const REVISION_DEPLOYMENTS: ExtensionPoint<DeploymentSource> = new ExtensionPoint();
/** The checks that mark a checkpoint in a project's history as not restorable. */
export const RESTORE_CHECKS: ExtensionPoint<RestoreCheck> = new ExtensionPoint();

/** The reader of images' versions, for a project's history. */
export const IMAGE_VERSIONS: ExtensionPoint<VersionSource> = new ExtensionPoint();

/** The checks of the external networks that a one-off container joins. */
export const NETWORK_CHECKS: ExtensionPoint<NetworkCheck> = new ExtensionPoint();

/** The services that projects offer to other features. */
export interface Projects extends Feature {
  readonly ownership: Ownership;
  readonly confinement: Confinement;
  readonly writer: ProjectWriter;
  readonly revisions: RevisionLog;
  readonly sources: SourceStore;
}

interface Needs extends Readonly<Record<string, Feature>> {
  readonly secrets: Secrets;
}

/** Projects: their resources, grants and revisions. */
export const projectsFeature: FeatureDefinition<Projects, Needs> = {
  name: "projects",
  kinds: PROJECT_KINDS,
  needs: { scaling: scalingFeature, secrets: secretsFeature, volumes: volumesFeature },
  open: openProjects,
};

async function openProjects(
  context: FeatureContext,
  { secrets }: Needs,
  contributed: Contributed,
): Promise<Projects> {
  const { store, keys, view, models } = context;
  const ownership = new Ownership(context);
  const confinement = new Confinement({ view, models, ownership });
  const writer = new ProjectWriter({ store, keys, view, models, ownership });
  const revisions = new RevisionLog({
    store,
    keys,
    view,
    models,
    ownership,
    writer,
    checkpoints: contributed.to(REVISION_CHECKPOINTS),
    deploymentSources: contributed.to(REVISION_DEPLOYMENTS),
    restoreChecks: contributed.to(RESTORE_CHECKS),
  });
  const sources = new SourceStore(context, secrets.sealer, revisions);
  const revocations = new Revocations({ keys, view, ownership, confinement, writer });
  const networkChecks = contributed.to(NETWORK_CHECKS);
  const versionSources = contributed.to(IMAGE_VERSIONS);
  const leftovers = contributed.to(PROJECT_LEFTOVERS);
  return {
    beforePlan: (leadership) => revocations.stopUnits(leadership),
    checks: { cluster: () => revocations.findings() },
    ownership,
    confinement,
    writer,
    revisions,
    sources,
    hooks: [confinementHook],
    resolver: confinement.resolver,
    start({ router, engine }) {
      checkRoute(router, confinement);
      router.limit(projectGate({ view, models, writer, ownership, confinement }));
      projectRoutes(router, {
        store,
        keys,
        view,
        models,
        revisions,
        writer,
        ownership,
        revocations,
        leftovers,
        versionSources,
      });
      sourceRoute(router, view, revisions, sources);
      resourceRoutes(router, { view, models, ownership, writer, networkChecks });

      if (engine === undefined) return;
      const controller = new ProjectController({
        keys,
        view,
        models,
        writer,
        ownership,
        now: () => performance.now(),
      });
      engine.addController("projects", controller);
    },
  };
}
