import type { Closer } from "../closers.js";
import type { Contributed, Contribution, ExtensionPoint } from "../features/contributions.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../features/feature.js";

/**
 * Opens each feature once, after those that it needs, and adds it to `closers`. The result has the
 * order of `definitions`.
 */
export async function openFeatures(
  definitions: readonly FeatureDefinition[],
  context: FeatureContext,
  closers: Closer[],
): Promise<Feature[]> {
  const opened = new Map<FeatureDefinition, Feature>();
  const contributed = new ContributionLists();

  async function open(definition: FeatureDefinition): Promise<Feature> {
    const known = opened.get(definition);
    if (known !== undefined) return known;

    const needs: Record<string, Feature> = {};
    for (const [name, needed] of Object.entries<FeatureDefinition>(definition.needs ?? {})) {
      needs[name] = await open(needed);
    }

    const feature = await definition.open(context, needs, contributed);
    contributed.add(feature.contributions ?? []);
    opened.set(definition, feature);
    closers.push({ what: definition.name, close: async () => feature.close?.() });
    return feature;
  }

  const features: Feature[] = [];
  for (const definition of definitions) features.push(await open(definition));
  return features;
}

/** Collects the features' contributions by extension point. */
class ContributionLists implements Contributed {
  readonly #lists = new Map<ExtensionPoint<unknown>, unknown[]>();

  to<Value>(point: ExtensionPoint<Value>): Value[] {
    const list = this.#lists.getOrInsert(point, []);
    return list as Value[];
  }

  add(contributions: readonly Contribution[]): void {
    for (const { point, value } of contributions) this.to(point).push(value);
  }
}
