import type { Feature, FeatureContext } from "./feature.js";

/** Adds join tokens, certificates and machine roles to the daemon. */
export async function openMembership(_context: FeatureContext): Promise<Feature> {
  return {};
}
