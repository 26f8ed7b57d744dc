// A path in place is a linked volume, which the feature `volumes` mounts. This feature reports a project's
// treatments and edits to `up`, merges uploads into the copies that containers have written to, and
// applies stored overrides (see overrides.ts).
import { join } from "node:path";
import { deleteOp } from "../../state/writes/registry.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import {
  PROJECT_LEFTOVERS,
  type ProjectLeftovers,
  type Projects,
  projectsFeature,
} from "../projects/index.js";
import { volumesFeature } from "../volumes/index.js";
import { guardFindings } from "./docker-guard.js";
import { oldDataFindings } from "./docker-scripts.js";
import { dockerVolumeRoutes } from "./docker-volumes.js";
import { dockerWriterFindings, dockerWriterRoutes } from "./docker-writers.js";
import { EditTracker } from "./edits.js";
import { hiddenWriteFindings, tieFindings } from "./findings.js";
import { localPathsHook } from "./hook.js";
import { leftOverrideFindings, missingOverrideFindings } from "./old-uploads.js";
import { LOCAL_PATH_KINDS } from "./records.js";
import { projectPathRoutes } from "./routes.js";
import { leftWriteFindings, replacedFileFindings } from "./uploads/findings.js";
import { uploadsHook } from "./uploads/hook.js";
import { uploadWriteRoutes } from "./uploads/routes.js";
import { UploadWatch } from "./uploads/watch.js";

export { movedButInDocker, movedComposeFiles, removeGuardFromDocker } from "./docker-guard.js";
export { overridesOf } from "./overrides.js";
export { UploadCopy } from "./uploads/upload-copy.js";

interface Needs extends Readonly<Record<string, Feature>> {
  readonly projects: Projects;
}

/** The local paths of Compose projects. */
export const localPathsFeature: FeatureDefinition<Feature, Needs> = {
  name: "local-paths",
  kinds: LOCAL_PATH_KINDS,
  needs: { projects: projectsFeature, volumes: volumesFeature },
  async open(context, { projects }) {
    const tracker = new EditTracker(join(context.directory.path, "mounted-paths"));
    const watch = new UploadWatch(context);
    return {
      contributions: [PROJECT_LEFTOVERS.contribute(leftoversOf(context))],
      hooks: [localPathsHook(context, tracker), uploadsHook({ log: context.log, watch })],
      beforeUnitStop: (unit) => watch.beforeStop(unit),
      checks: {
        cluster: () => [
          ...tieFindings(context),
          ...leftOverrideFindings(context),
          ...leftWriteFindings(context),
        ],
        machine: async (signal) => [
          ...(await hiddenWriteFindings(context, signal)),
          ...(await replacedFileFindings(context)),
          ...(await missingOverrideFindings(context)),
          ...(await dockerWriterFindings(context)),
          ...(await guardFindings(context)),
          ...(await oldDataFindings(context.config.name)),
        ],
      },
      start({ router }) {
        projectPathRoutes(router, context, projects.ownership, tracker);
        dockerVolumeRoutes(router, context);
        dockerWriterRoutes(router, context);
        uploadWriteRoutes(router, context);
        watch.start();
      },
      close: () => watch[Symbol.asyncDispose](),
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
