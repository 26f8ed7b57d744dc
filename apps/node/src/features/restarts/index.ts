import type { RestartResult } from "@flotilla/client";
import { readText } from "@flotilla/client/internal";
import type { FeatureDefinition } from "../feature.js";
import { RestartController } from "./controller/restart-controller.js";
import { RESTART_KINDS } from "./records.js";
import { restartRoutes } from "./routes.js";

export { isRestarting } from "./records.js";
export { newRestart } from "./routes.js";

/** A machine answers once the unit has stopped and started. The restart outlasts a timeout. */
const ANSWER_MS = 200_000;

/** Rolling restarts: the leader restarts one unit after another, and waits for health in between. */
export const restartsFeature: FeatureDefinition = {
  name: "restarts",
  kinds: RESTART_KINDS,
  open: async (context) => ({
    start({ router, engine }) {
      restartRoutes(router, context);
      const restart = async (unit: string, machine: string): Promise<string> => {
        const route = `POST /flotilla/v1/local/units/${encodeURIComponent(unit)}/restart` as const;
        const response = await context.peers.open(machine, { route, timeoutMs: ANSWER_MS });
        return (JSON.parse(await readText(response)) as RestartResult).result;
      };

      if (engine === undefined) return;
      const { store, keys, view, models, planner, successors } = context;
      const log = context.log.child({ part: "restarts" });
      const controller = new RestartController({
        store,
        keys,
        view,
        models,
        planner,
        successors,
        restart,
        log,
      });
      engine.addController("restarts", controller);
    },
  }),
};
