import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { scalingFeature } from "../scaling/index.js";
import { volumesFeature } from "../volumes/index.js";
import { projectGate } from "./access/index.js";
import { Confinement, checkRoute, confinementHook } from "./confinement/index.js";
import { ProjectController } from "./controller.js";
import { Ownership } from "./ownership.js";
import { ProjectWriter } from "./project-writer.js";
import { PROJECT_KINDS } from "./records.js";
import { resourceRoutes } from "./resource-routes.js";
import { RevisionLog } from "./revisions/revision-log.js";
import { projectRoutes } from "./routes.js";

export { checkDefinitions } from "./conflicts.js";
export { readHost } from "./grants.js";
export type { CopyRecord } from "./records.js";
export { inNamespace, resourcesOf } from "./resources.js";
export {
  changedServices,
  deployedGroups,
  type UnitGroup,
  versionOf,
} from "./revisions/deployed-state.js";
export type { StoredRevision } from "./revisions/revision-log.js";
export { nameOf, removeProject } from "./routes.js";
export type { Ownership };

/** The services that projects offer to other features. */
export interface Projects extends Feature {
  readonly ownership: Ownership;
  readonly confinement: Confinement;
  readonly writer: ProjectWriter;
  readonly revisions: RevisionLog;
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
  return {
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
      projectRoutes(router, parts);
      resourceRoutes(router, parts);
      engine?.addController(
        "projects",
        new ProjectController({ ...parts, now: () => performance.now() }),
      );
    },
  };
}
