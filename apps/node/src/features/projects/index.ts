import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { scalingFeature } from "../scaling/index.js";
import { volumesFeature } from "../volumes/index.js";
import { projectGate } from "./access/index.js";
import { Confinement, checkRoute, confinementHook } from "./confinement/index.js";
import { ProjectController } from "./controller.js";
import { Ownership } from "./ownership.js";
import { ProjectWriter } from "./project-writer.js";
import { PROJECT_KINDS } from "./records.js";
import type { ProjectLeftovers } from "./removal.js";
import { resourceRoutes } from "./resource-routes.js";
import { RevisionLog } from "./revisions/revision-log.js";
import { Revocations } from "./revocations.js";
import { projectRoutes } from "./routes.js";

export { checkDefinitions } from "./conflicts.js";
export * from "./declaration/index.js";
export { isNetworkGranted, readHost } from "./grants.js";
export { type CopyRecord, isProjectName } from "./records.js";
export { cannotRemove, type ProjectLeftovers, removeProject } from "./removal.js";
export { inNamespace, resourceId, resourcesOf } from "./resources.js";
export {
  changedServices,
  deployedGroups,
  RECREATE_MARK,
  type UnitGroup,
  versionOf,
} from "./revisions/deployed-state.js";
export { lastFilesKey, retainedBy, type StoredRevision } from "./revisions/revision-log.js";
export { hasFailed, hasWorked } from "./revisions/worked.js";
export { nameOf } from "./routes.js";
export type { Ownership };

/** The services that projects offer to other features. */
export interface Projects extends Feature {
  readonly ownership: Ownership;
  readonly confinement: Confinement;
  readonly writer: ProjectWriter;
  readonly revisions: RevisionLog;
  /** The records of other features that the removal of a project deletes. */
  readonly leftovers: ProjectLeftovers[];
}

/** Projects: their resources, grants and revisions. */
export const projectsFeature: FeatureDefinition<Projects> = {
  name: "projects",
  kinds: PROJECT_KINDS,
  needs: { scaling: scalingFeature, volumes: volumesFeature },
  open: openProjects,
};

async function openProjects(context: FeatureContext): Promise<Projects> {
  const ownership = new Ownership(context);
  const confinement = new Confinement({ ...context, ownership });
  const writer = new ProjectWriter({ ...context, ownership });
  const revisions = new RevisionLog({ ...context, ownership, writer });
  const revocations = new Revocations({ ...context, ownership, confinement, writer });
  const leftovers: ProjectLeftovers[] = [];
  return {
    leftovers,
    beforePlan: (leadership) => revocations.stopUnits(leadership),
    checks: { cluster: () => revocations.findings() },
    ownership,
    confinement,
    writer,
    revisions,
    hooks: [confinementHook],
    resolver: confinement.resolver,
    start({ router, engine }) {
      checkRoute(router, confinement);
      const parts = { ...context, ownership, writer, revisions };
      router.limit(projectGate({ ...parts, confinement }));
      projectRoutes(router, { ...parts, revocations, leftovers });
      resourceRoutes(router, parts);
      engine?.addController(
        "projects",
        new ProjectController({ ...parts, now: () => performance.now() }),
      );
    },
  };
}
