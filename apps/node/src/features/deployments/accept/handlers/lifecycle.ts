import type { LifecycleRequest } from "@flotilla/client";
import { planDeployment } from "../../plan/index.js";
import { withConsequences } from "../../plan/with-consequences.js";
import { reviewLaunches } from "../../protection/review-reopenings.js";
import { check, storeProgram, withPlanWarnings } from "../prepare.js";
import { readState } from "../read-state.js";
import type { Handler } from "./handler.js";

/** `start`, `stop` and `restart`. They change no file, so they have no routes, tags or revision. */
export const lifecycleHandler: Handler<LifecycleRequest> = {
  async plan(command, parts) {
    const { given: request, caller } = command;
    const state = await readState(command, parts);
    const steps = planDeployment(request, state);
    const program = withConsequences(steps, reviewLaunches(steps, parts.view));
    return { request, state, caller, program };
  },

  async prepare(reserved, parts) {
    const admitted = withPlanWarnings(await check(reserved, parts));
    await storeProgram(admitted, parts);
    return admitted;
  },
};
