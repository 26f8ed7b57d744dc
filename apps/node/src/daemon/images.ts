import type { Feature, FeatureContext } from "./feature.js";

/** Adds container images to the daemon. */
export async function openImages(_context: FeatureContext): Promise<Feature> {
  return {};
}
