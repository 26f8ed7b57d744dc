/** Reads and replaces the `VolumePolicy=` settings of a definition, which ask for standbys, snapshots and backups. */
import {
  addSetting,
  containersIn,
  mapSettings,
  type PolicySetting,
  type Setting,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { expandDirectory } from "../../../state/data/system-directories.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";

/** A unit with a list of policies of its own: a container, a pod, or a container in a pod. */
export interface PolicyHolder {
  readonly unit: string;
  /** The name of its file in the pod's definition, if it is in a pod. */
  readonly container: string | undefined;
  readonly policies: readonly PolicySetting[];
  /** By the name of each volume or the path that it mounts, the subpaths of those mounts, in order. */
  readonly mounts: ReadonlyMap<string, readonly string[]>;
}

/** Returns the unit of a definition, followed by its containers if it is a pod. */
export function holdersIn(definition: UnitDefinition): PolicyHolder[] {
  const files = [[undefined, definition] as const, ...containersIn(definition)];
  return files.map(([container, { name: unit }]) => ({
    unit,
    container,
    policies: policiesIn(definition, container),
    mounts: mountsOf(unit, definition),
  }));
}

/** Replaces the policies of a holder. The new ones take the place of its last, if it has any. */
export function withPolicies(
  definition: UnitDefinition,
  { container, policies: earlier }: PolicyHolder,
  policies: readonly PolicySetting[],
): UnitDefinition {
  const last = earlier.at(-1);
  const replaced = mapSettings(definition, (setting, place) => {
    if (setting === last) return policies;
    return setting.type === "policy" && place.container === container ? [] : setting;
  });
  if (last !== undefined) return replaced;

  const place = { section: "X-Flotilla", container };
  return policies.reduce((result, policy) => addSetting(result, place, policy), replaced);
}

function mountsOf(unit: string, definition: UnitDefinition): PolicyHolder["mounts"] {
  const { model } = factsOf(definition);
  const own = model && withContainers(model).find((other) => other.name.name === unit);
  // The policy of a pod's container may name a volume of the pod.
  const sections = [own?.container, model?.pod].flatMap((section) => section ?? []);

  const mounts = new Map<string, string[]>();
  for (const { name, subpath = "" } of sections.flatMap(({ volumes }) => volumes)) {
    if (name !== undefined) mounts.getOrInsert(name, []).push(subpath);
  }
  for (const { source } of sections.flatMap(({ binds }) => binds)) {
    mounts.set(expandDirectory(source), [""]);
  }
  return mounts;
}

/** Returns the policies of a holder. An empty `VolumePolicy=` resets the list. */
function policiesIn({ sections }: UnitDefinition, container: string | undefined): PolicySetting[] {
  const settings = sections
    .filter((section) => section.container === container)
    .flatMap(({ entries }) => entries.flatMap(({ setting }) => setting ?? []));
  const effective = settings.slice(settings.findLastIndex(isReset) + 1);
  return effective.filter((setting) => setting.type === "policy");
}

function isReset(setting: Setting): boolean {
  return setting.type === "other" && setting.key === "VolumePolicy";
}
