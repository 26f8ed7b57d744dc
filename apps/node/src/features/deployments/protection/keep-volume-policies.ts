/** Transforms the definitions of a rollback, so that it changes no standby, snapshots or backups of data. */
import { isDeepStrictEqual } from "node:util";
import { parseBoolean } from "@flotilla/units";
import {
  addSetting,
  containersIn,
  formatSetting,
  mapSettings,
  type PolicySetting,
  policyOf,
  type Setting,
  type SettingOption,
  sourceOf,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { expandDirectory } from "../../../state/data/system-directories.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";

interface Defined {
  readonly definition: UnitDefinition;
}

/** A container, or a pod without its containers. */
interface Part {
  readonly unit: string;
  /** Its file, if it is in a pod. */
  readonly container: string | undefined;
  readonly policies: readonly PolicySetting[];
  /** The subpaths at which it mounts each volume or path, in order. */
  readonly mounts: ReadonlyMap<string, readonly string[]>;
}

/**
 * Gives the units of an earlier revision the volume policies that their containers have `today`. Data without
 * one keeps its earlier policy, apart from an opt-out of backups. It is a pure function.
 */
export function keepVolumePolicies<Unit extends Defined>(
  units: readonly Unit[],
  today: readonly Defined[],
): Unit[] {
  const present = today.flatMap(partsOf);
  const handedOver = standbysOfLeaving(present, units.flatMap(partsOf));

  return units.map((unit) => {
    let { definition } = unit;
    for (const part of partsOf(unit)) {
      const now = present.find((other) => other.unit === part.unit);
      const policies = policiesFor(part, now, handedOver);
      if (isDeepStrictEqual(policies, part.policies)) continue;
      definition = withPolicies(definition, part, policies);
    }
    if (definition === unit.definition) return unit;

    // A service that differed only in its policies then has nothing to deploy.
    const same = today.find((other) => hasSameSettings(other.definition, definition));
    const { sections } = same?.definition ?? definition;
    return { ...unit, definition: { ...definition, sections } };
  });
}

function partsOf({ definition }: Defined): Part[] {
  const { model } = factsOf(definition);
  const files = [[undefined, definition] as const, ...containersIn(definition)];

  return files.map(([container, { name: unit }]) => {
    const own = model && withContainers(model).find((other) => other.name.name === unit);
    // A pod's container may name a volume of the pod.
    const sections = [own?.container, model?.pod].flatMap((section) => section ?? []);
    const mounts = new Map<string, string[]>();
    for (const { name, subpath = "" } of sections.flatMap(({ volumes }) => volumes)) {
      if (name !== undefined) mounts.getOrInsert(name, []).push(subpath);
    }
    for (const { source } of sections.flatMap(({ binds }) => binds)) {
      mounts.set(expandDirectory(source), [""]);
    }
    return { unit, container, policies: policiesIn(definition, container), mounts };
  });
}

/** Returns the policies of a part. An empty `VolumePolicy=` resets the list. */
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

/** Returns, by volume, a policy for each standby whose containers will no longer mount its volume. */
function standbysOfLeaving(
  present: readonly Part[],
  restored: readonly Part[],
): Map<string, PolicySetting> {
  const asked = present.flatMap(({ unit, policies }) =>
    policies.flatMap((setting) => {
      const { standby } = policyOf(setting) ?? {};
      return standby ? { unit, volume: sourceOf(setting), ...standby } : [];
    }),
  );
  const stays = ({ unit, volume }: (typeof asked)[number]): boolean =>
    restored.some((part) => part.unit === unit && part.mounts.has(volume));
  const staying = asked.filter(stays).map(({ volume }) => volume);

  const leaving = asked.filter(({ volume }) => !staying.includes(volume));
  return new Map(
    leaving.map(({ volume, maxLossMs }) => {
      const options = [{ name: "max-loss", value: `${maxLossMs}ms` }];
      return [volume, { type: "policy", source: volume, options }];
    }),
  );
}

/** Returns the policies that a restored part is to have. `now` is that part today. */
function policiesFor(
  part: Part,
  now: Part | undefined,
  handedOver: ReadonlyMap<string, PolicySetting>,
): PolicySetting[] {
  const shared = [...part.mounts.keys()].filter((data) => now?.mounts.has(data));
  const today = (now?.policies ?? []).filter((policy) => shared.includes(sourceOf(policy)));

  const restored = part.policies
    .filter((policy) => !today.some((other) => sourceOf(other) === sourceOf(policy)))
    .map((policy) => (shared.includes(sourceOf(policy)) ? withoutOptOut(policy) : policy));
  // The opt-out of one subpath must not reach another.
  const hasSameMounts = (data: string): boolean =>
    isDeepStrictEqual(part.mounts.get(data), now?.mounts.get(data));
  const kept = today.map((policy) =>
    hasSameMounts(sourceOf(policy)) ? policy : withoutOptOut(policy),
  );
  const added = [...handedOver].flatMap(([data, policy]) => (part.mounts.has(data) ? policy : []));

  // A policy without options only keeps the place of a mount among those that have some.
  const all = [...restored, ...kept, ...added];
  return all.filter((policy) =>
    all.some((other) => sourceOf(other) === sourceOf(policy) && other.options.length > 0),
  );
}

/** Replaces the policies of a part. The new ones take the place of its last, if it has any. */
function withPolicies(
  definition: UnitDefinition,
  part: Part,
  policies: readonly PolicySetting[],
): UnitDefinition {
  const { container } = part;
  const last = part.policies.at(-1);
  let result = mapSettings(definition, (setting, place) => {
    if (setting === last) return policies;
    return setting.type === "policy" && place.container === container ? [] : setting;
  });
  for (const policy of last ? [] : policies) {
    result = addSetting(result, { section: "X-Flotilla", container }, policy);
  }
  return result;
}

function withoutOptOut(policy: PolicySetting): PolicySetting {
  const isOptOut = ({ name, value = "" }: SettingOption): boolean =>
    name === "backup" && (value === "none" || parseBoolean(value) === false);
  return { ...policy, options: policy.options.filter((option) => !isOptOut(option)) };
}

/** Tells whether two definitions of a unit differ only in their layout. */
function hasSameSettings(a: UnitDefinition, b: UnitDefinition): boolean {
  const valuesByKey = ({ sections }: UnitDefinition): Map<string, string[]> => {
    const values = new Map<string, string[]>();
    for (const { container = "", section, entries } of sections) {
      for (const setting of entries.flatMap((entry) => entry.setting ?? [])) {
        const [key, value] = formatSetting(setting);
        values.getOrInsert(`${container} ${section}.${key}`, []).push(value);
      }
    }
    return values;
  };
  return a.name === b.name && isDeepStrictEqual(valuesByKey(a), valuesByKey(b));
}
