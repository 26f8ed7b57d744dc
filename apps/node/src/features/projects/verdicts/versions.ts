import { hash } from "node:crypto";
import { isOneOf } from "@flotilla/internal";
import { serviceOfFolderUnit } from "@flotilla/internal/compose";
import { type UnitGroup, versionOf } from "../revisions/deployed-state.js";
import type { StoredRevision } from "../revisions/records.js";
import type { Verdicts } from "./records.js";

/** 72 bits, which is ample for the versions of one project. */
const ID_LENGTH = 12;

/** A group is asked for its ID several times during one reading of the revisions. */
const knownIds = new WeakMap<UnitGroup, string>();

/** Returns a short name for a group's version. The number of replicas is not part of it. */
export function versionId(group: UnitGroup): string {
  return knownIds.getOrInsertComputed(group, ({ name, definition }) => {
    const digest = hash("sha256", `${name} ${versionOf(definition)}`, "base64url");
    return digest.slice(0, ID_LENGTH);
  });
}

/**
 * Returns the groups that can be seen to work. A scheduled job cannot, nor can a service without
 * replicas, or a folder's unit that is not launched.
 */
export function runnableGroups(groups: readonly UnitGroup[]): UnitGroup[] {
  const scheduled = groups.flatMap(({ name, service }) => (name.endsWith(".timer") ? service : []));
  const isIdleUnit = ({ name, service, units }: UnitGroup): boolean =>
    service === serviceOfFolderUnit(name) && units[name] !== "launched";
  return groups
    .filter(({ service, units }) => Object.keys(units).length > 0 && !scheduled.includes(service))
    .filter((group) => !isIdleUnit(group));
}

/** Gives a revision the present verdicts on its services. */
export function withVerdicts(revision: StoredRevision, verdicts: Verdicts): StoredRevision {
  const unconfirmed = unconfirmedServices(revision.groups, verdicts);
  const bad = badServices(revision.groups, verdicts);
  return {
    ...revision,
    ...(unconfirmed.length > 0 && { unconfirmed }),
    ...(bad.length > 0 && { bad }),
  };
}

/** Returns the services that are meant to run, and whose version is not good. */
function unconfirmedServices(groups: readonly UnitGroup[], verdicts: Verdicts): string[] {
  return runnableGroups(groups)
    .filter((group) => verdicts.get(versionId(group))?.verdict !== "good")
    .map(({ service }) => service);
}

/** Returns the services whose version has failed early, or comes only from a failed deployment. */
function badServices(groups: readonly UnitGroup[], verdicts: Verdicts): string[] {
  const bad = groups.filter((group) => {
    const judgement = verdicts.get(versionId(group));
    return isOneOf(judgement?.verdict, ["suspect", "bad"]) || judgement?.isFromFailure === true;
  });
  return [...new Set(bad.map(({ service }) => service))];
}
