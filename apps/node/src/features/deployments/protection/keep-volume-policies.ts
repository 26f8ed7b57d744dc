/**
 * A rollback must not weaken the protection of data. It therefore restores a revision's definitions with the
 * volume policies of today. For each volume or path that a restored container mounts:
 *
 * 1. If the container has a policy for it today, that applies.
 * 2. If it mounts it today without one, the earlier policy applies, apart from an opt-out of backups.
 * 3. If it does not mount it today, the earlier policy applies as it is.
 *
 * If the rollback takes a volume from all containers that ask for its standby, the others take that over.
 */
import { isDeepStrictEqual } from "node:util";
import { parseBoolean } from "@flotilla/units";
import {
  formatSetting,
  type PolicySetting,
  policyOf,
  type SettingOption,
  sourceOf,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { holdersIn, type PolicyHolder, withPolicies } from "./policy-holders.js";

interface Defined {
  readonly definition: UnitDefinition;
}

/** Gives the `restored` units the policies of `today`. A unit that needs no change is returned as it is. */
export function keepVolumePolicies<Unit extends Defined>(
  restored: readonly Unit[],
  today: readonly Defined[],
): Unit[] {
  const holdersOf = ({ definition }: Defined): PolicyHolder[] => holdersIn(definition);
  const present = today.flatMap(holdersOf);
  const standbys = orphanedStandbys(present, restored.flatMap(holdersOf));

  return restored.map((unit) => {
    let { definition } = unit;
    for (const holder of holdersOf(unit)) {
      const now = present.find((other) => other.unit === holder.unit);
      const inherited = standbys.filter((policy) => holder.mounts.has(sourceOf(policy)));
      const policies = withoutEmpty([...policiesAfterRollback(holder, now), ...inherited]);
      if (isDeepStrictEqual(policies, holder.policies)) continue;
      definition = withPolicies(definition, holder, policies);
    }
    if (definition === unit.definition) return unit;

    // A service that differed only in its policies gets today's lines, and so has nothing to deploy.
    const same = today.find((other) => hasSameSettings(other.definition, definition));
    const { sections } = same?.definition ?? definition;
    return { ...unit, definition: { ...definition, sections } };
  });
}

/** Applies rules 1 to 3 to one holder. `now` is absent if the project no longer has it. */
function policiesAfterRollback(
  earlier: PolicyHolder,
  now: PolicyHolder | undefined,
): PolicySetting[] {
  if (now === undefined) return [...earlier.policies];
  const isMountedByBoth = (policy: PolicySetting): boolean =>
    earlier.mounts.has(sourceOf(policy)) && now.mounts.has(sourceOf(policy));
  const hasSameSubpaths = (policy: PolicySetting): boolean =>
    isDeepStrictEqual(earlier.mounts.get(sourceOf(policy)), now.mounts.get(sourceOf(policy)));

  // Rule 1. The opt-out of one subpath must not reach another.
  const kept = now.policies
    .filter(isMountedByBoth)
    .map((policy) => (hasSameSubpaths(policy) ? policy : withoutOptOut(policy)));

  // Rules 2 and 3.
  const covered = kept.map(sourceOf);
  const restored = earlier.policies
    .filter((policy) => !covered.includes(sourceOf(policy)))
    .map((policy) => (isMountedByBoth(policy) ? withoutOptOut(policy) : policy));
  return [...restored, ...kept];
}

/** Returns a policy for each standby that only those holders ask for which will no longer mount its volume. */
function orphanedStandbys(
  present: readonly PolicyHolder[],
  restored: readonly PolicyHolder[],
): PolicySetting[] {
  const requests = present.flatMap(({ unit, policies }) =>
    policies.flatMap((setting) => {
      const { standby } = policyOf(setting) ?? {};
      return standby ? { unit, volume: sourceOf(setting), ...standby } : [];
    }),
  );
  const remains = ({ unit, volume }: (typeof requests)[number]): boolean =>
    restored.some((holder) => holder.unit === unit && holder.mounts.has(volume));

  const byVolume = Map.groupBy(requests, ({ volume }) => volume);
  return [...byVolume].flatMap(([volume, ofVolume]) => {
    if (ofVolume.some(remains)) return [];
    const options = [{ name: "max-loss", value: `${ofVolume.at(-1)!.maxLossMs}ms` }];
    return { type: "policy", source: volume, options };
  });
}

/**
 * Drops the policies of data for which none has an option. Otherwise an empty one stays, because
 * the policies of one volume correspond to its mounts by position.
 */
function withoutEmpty(policies: readonly PolicySetting[]): PolicySetting[] {
  const withOptions = policies.filter(({ options }) => options.length > 0).map(sourceOf);
  return policies.filter((policy) => withOptions.includes(sourceOf(policy)));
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
