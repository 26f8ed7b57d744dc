import { splitPins } from "@flotilla/client/internal";
import type { ClusterView } from "../view/cluster-view.js";
import { ORIGIN_PIN } from "./unit-hash.js";
import type { ResolveRequest, UnitResolver } from "./unit-resolver.js";

/**
 * Extends a resolver, so that a submitted file gets the origin pin of the stored unit or of its template. A
 * caller's own pin is dropped, so nobody can claim the hash of another container.
 *
 * If the file is unchanged, it thus keeps its inherited hash. Any other file fails the pin's checksum and
 * gets a new hash. That includes the original file, which a rollout would otherwise take for deployed.
 */
export function withOriginPin(resolver: UnitResolver, view: ClusterView): UnitResolver {
  const extended: UnitResolver = async (request) => {
    const pins = await resolver(request);
    const origin = storedOrigin(request, view);
    return origin === undefined ? pins : { ...pins, [ORIGIN_PIN]: origin };
  };
  return Object.assign(extended, resolver);
}

function storedOrigin({ name, model }: ResolveRequest, view: ClusterView): string | undefined {
  // The pins of a pod's containers become the pod's, which has its own origin.
  if (model.container?.pod !== undefined) return undefined;

  const stored = view.units.get(name) ?? view.units.get(model.name.template ?? name);
  return stored && splitPins(stored.value.content).pins[ORIGIN_PIN];
}
