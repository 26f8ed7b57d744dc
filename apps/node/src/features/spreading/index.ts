import type { FeatureDefinition } from "../feature.js";
import { restartsFeature } from "../restarts/index.js";
import { SpreadController } from "./controller.js";

/** Spreads the replicas of a service over the machines again, once a machine has returned. */
export const spreadingFeature: FeatureDefinition = {
  name: "spreading",
  needs: { restarts: restartsFeature },
  open: async (context) => ({
    start({ engine }) {
      if (engine === undefined) return;
      const { view, models, planner, successors } = context;
      const stableMs = context.config["rebalance-after"] * 1_000;
      const controller = new SpreadController({
        view,
        models,
        planner,
        successors,
        engine,
        stableMs,
      });
      engine.addController("spreading", controller);
    },
  }),
};
