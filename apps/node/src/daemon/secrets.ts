import type { Feature, FeatureContext } from "./feature.js";

/** Adds secrets and config files to the daemon. */
export async function openSecrets(_context: FeatureContext): Promise<Feature> {
  return {};
}
