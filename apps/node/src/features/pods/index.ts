import type { FeatureDefinition } from "../feature.js";
import { secretsFeature } from "../secrets/index.js";
import { PodController } from "./controller/pod-controller.js";
import { bringPodUp, untilContainersFollow } from "./unit-writes.js";

export { containerChanges, containerFile } from "./controller/container-records.js";

/** Pods: the leader derives the units of their containers from the pod's file. */
export const podsFeature: FeatureDefinition = {
  name: "pods",
  needs: { secrets: secretsFeature },
  open: async (context) => ({
    unitRoutes: {
      beforeDesired: (name, desired) => bringPodUp(name, desired, context),
      afterWrite: (name) => untilContainersFollow(name, context),
    },
    start({ engine }) {
      if (engine === undefined) return;
      const { store, keys, view, models } = context;
      const log = context.log.child({ part: "pods" });
      engine.addController("pods", new PodController({ store, keys, view, models, log }));
    },
  }),
};
