import { setImmediate } from "node:timers/promises";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";

/** The thread also renews leases, so parsing pauses after this many milliseconds. */
const TURN_MS = 15;

/**
 * Returns a function that parses the unit files that have changed, in short turns. The planner and
 * the controllers would parse them all at once, which takes seconds after a large submission.
 */
export function parseAhead(view: ClusterView, models: UnitModels): () => Promise<void> {
  const unseen = view.follow();
  return async () => {
    let began = performance.now();
    for (let hasPaused = true; hasPaused;) {
      hasPaused = false;
      const { everything, units } = unseen.take();
      for (const name of everything ? [...view.units.keys()] : units) {
        const file = view.units.get(name)?.value;
        if (file !== undefined) models.get(name, file);
        if (performance.now() - began < TURN_MS) continue;
        await setImmediate();
        [began, hasPaused] = [performance.now(), true];
      }
    }
  };
}
