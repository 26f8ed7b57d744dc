import { serviceOfFolderUnit } from "@flotilla/internal/compose";
import { type UnitGroup, versionOf } from "./deployed-state.js";

/** The part of a revision that says which of its services were seen to work. */
interface Judged {
  readonly groups: readonly UnitGroup[];
  readonly outcome?: string;
  /** Absent in the revisions of earlier releases, where only the outcome tells. */
  readonly unconfirmed?: readonly string[];
}

/**
 * Returns the groups that can be seen to work. A scheduled job cannot, nor can a service without replicas,
 * or a folder's unit that is not launched.
 */
export function runnableGroups(groups: readonly UnitGroup[]): UnitGroup[] {
  const scheduled = groups.flatMap(({ name, service }) => (name.endsWith(".timer") ? service : []));
  const isIdleUnit = ({ name, service, units }: UnitGroup): boolean =>
    service === serviceOfFolderUnit(name) && units[name] !== "launched";
  return groups
    .filter(({ service, units }) => Object.keys(units).length > 0 && !scheduled.includes(service))
    .filter((group) => !isIdleUnit(group));
}

/**
 * Removes a service from each revision's `unconfirmed` if the same version is among `working`, or is
 * confirmed in another revision. A revision that does not change is returned as the same object.
 */
export function withConfirmations<Revision extends Judged>(
  revisions: readonly Revision[],
  working: () => readonly UnitGroup[],
): Revision[] {
  if (!revisions.some(({ unconfirmed }) => unconfirmed?.length)) return [...revisions];
  const confirmed = new Set([...working(), ...revisions.flatMap(confirmedGroups)].map(identityOf));
  return revisions.map((revision) => {
    const { groups, unconfirmed = [] } = revision;
    const left = unconfirmed.filter((service) =>
      groups.some((group) => group.service === service && !confirmed.has(identityOf(group))),
    );
    return left.length === unconfirmed.length ? revision : { ...revision, unconfirmed: left };
  });
}

function confirmedGroups({ groups, outcome, unconfirmed }: Judged): UnitGroup[] {
  if (unconfirmed === undefined && outcome !== undefined) return [];
  return runnableGroups(groups).filter(({ service }) => !unconfirmed?.includes(service));
}

function identityOf({ name, content }: UnitGroup): string {
  return `${name} ${versionOf(content)}`;
}
