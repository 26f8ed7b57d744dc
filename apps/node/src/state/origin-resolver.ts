import { splitPins } from "@flotilla/client";
import type { ClusterView } from "./cluster-view.js";
import { ORIGIN_PIN } from "./unit-hash.js";
import type { UnitResolver } from "./unit-resolver.js";

/**
 * Gives a submitted file the origin pin of the stored unit, or of its template. A caller's own is dropped,
 * so nobody can claim the hash of another container.
 *
 * If the file is unchanged, it thus keeps its inherited hash. Any other file fails the pin's checksum and
 * gets a new hash. That includes the original file, which a rollout would otherwise take for deployed.
 */
export function originResolver(view: ClusterView): UnitResolver {
  return async ({ name, model }) => {
    const isInPod = model.container?.pod !== undefined;
    const stored = view.units.get(name) ?? view.units.get(model.name.template ?? name);
    if (isInPod || stored === undefined) return {};

    const origin = splitPins(stored.value.content).pins[ORIGIN_PIN];
    return origin === undefined ? {} : { [ORIGIN_PIN]: origin };
  };
}
