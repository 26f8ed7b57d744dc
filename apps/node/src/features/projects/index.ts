import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { projectGate } from "./access/index.js";
import { Confinement, checkRoute, confinementHook } from "./confinement/index.js";
import { Ownership } from "./ownership.js";
import { PROJECT_KINDS } from "./records.js";

export type { Ownership };

/** The services that projects offer to other features. */
export interface Projects extends Feature {
  readonly ownership: Ownership;
}

/** Projects: their resources, grants and revisions. */
export const projectsFeature: FeatureDefinition<Projects> = {
  name: "projects",
  kinds: PROJECT_KINDS,
  open: openProjects,
};

async function openProjects(context: FeatureContext): Promise<Projects> {
  const ownership = new Ownership(context);
  const confinement = new Confinement({ ...context, ownership });
  return {
    ownership,
    hooks: [confinementHook],
    resolver: confinement.resolver,
    start({ router }) {
      router.limit(projectGate({ ...context, ownership, confinement }));
      checkRoute(router, confinement);
    },
  };
}
