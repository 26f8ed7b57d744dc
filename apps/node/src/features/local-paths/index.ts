// `up` uploads a project's configuration, so that it can tell a change, roll one back, and run a service
// anywhere. On the machine that has the files, a container gets the path itself instead, as under Docker.
// Unit files name only the upload, so every earlier version of a unit runs its own stored copy.
import { deleteOp } from "../../state/registry.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import {
  PROJECT_LEFTOVERS,
  type ProjectLeftovers,
  type Projects,
  projectsFeature,
} from "../projects/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { volumesFeature } from "../volumes/index.js";
import { localPathsHook } from "./hook.js";
import { LOCAL_PATH_KINDS, LOCAL_PATHS_CAPABILITY } from "./records.js";
import { localPathRoutes } from "./routes.js";
import { uploadWriteRoutes } from "./upload-writes.js";

export { mountsInEffect } from "./in-effect.js";

interface Needs extends Readonly<Record<string, Feature>> {
  readonly projects: Projects;
  readonly secrets: Secrets;
}

/** Local paths that a machine mounts in place of their uploads. */
export const localPathsFeature: FeatureDefinition<Feature, Needs> = {
  name: "local-paths",
  kinds: LOCAL_PATH_KINDS,
  needs: { projects: projectsFeature, secrets: secretsFeature, volumes: volumesFeature },
  async open(context, { projects }) {
    return {
      contributions: [PROJECT_LEFTOVERS.contribute(leftoversOf(context))],
      capabilities: [LOCAL_PATHS_CAPABILITY],
      hooks: [localPathsHook(context)],
      start({ router }) {
        localPathRoutes(router, { ...context, ownership: projects.ownership });
        uploadWriteRoutes(router, context);
      },
    };
  },
};

function leftoversOf({ view, store, keys }: FeatureContext): ProjectLeftovers {
  return {
    async remove(project) {
      const names = [...view.records.localPaths.keys()];
      const own = names.filter((name) => name.startsWith(`${project}/`));
      const success = own.map((name) => deleteOp(keys.of("localPaths", name)));
      await store.txn({ compare: [], success });
    },
  };
}
