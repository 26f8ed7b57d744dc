import type { FeatureDefinition } from "../feature.js";
import { secretsFeature } from "../secrets/index.js";
import { PodController } from "./controller.js";
import { bringPodUp } from "./unit-writes.js";

export { containerFile } from "./container-file.js";
export { containerChanges } from "./container-records.js";
export { withPodMembers } from "./member-writes.js";

/** Pods: the units of their containers are derived from the pod's file, and written with it. */
export const podsFeature: FeatureDefinition = {
  name: "pods",
  needs: { secrets: secretsFeature },
  open: async (context) => ({
    unitRoutes: {
      beforeDesired: (name, desired) => bringPodUp(name, desired, context),
    },
    start({ engine }) {
      if (engine === undefined) return;
      const { store, keys, view, models } = context;
      const log = context.log.child({ part: "pods" });
      engine.addController("pods", new PodController({ store, keys, view, models, log }));
    },
  }),
};
