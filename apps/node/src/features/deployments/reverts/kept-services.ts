/** Decides how much of a failed `up --atomic` a rollback may undo. */
import type { KeptService } from "@flotilla/client";
import { fileOf } from "../../../state/units/definitions.js";
import {
  deployedUnit,
  type ServiceSpec,
  type StoredRevision,
  type UnitGroup,
  unchangedGroups,
} from "../../projects/index.js";
import { mayHaveRun } from "./may-have-run.js";
import { findUnitsOnNewerData, type Known, newerDataText, type Version } from "./newer-data.js";

/** A project after a failed `up`. */
export interface Failed {
  /** The revision to return to. */
  readonly release: StoredRevision;
  /** The revisions between that one and the `up`. They have failed too, and have left a change. */
  readonly earlierFailures: readonly StoredRevision[];
  readonly deployed: readonly UnitGroup[];
  /** The services of the `up`'s own revision. */
  readonly declared: readonly ServiceSpec[];
  /** The templates and units whose earlier version may start whatever their data. */
  readonly forced: readonly string[];
}

/**
 * Returns the services that must keep their new version: those whose earlier image would start on newer
 * data, and the changed services that they depend on.
 */
export function keptServices(failed: Failed, known: Known): KeptService[] {
  const { release, earlierFailures, deployed, declared, forced } = failed;
  const same = unchangedGroups(deployed, release.groups).map(({ name }) => name);
  const earlierGroups = release.groups.filter(({ name }) => !same.includes(name));
  const newerGroups = deployed.filter(({ name }) => !same.includes(name));

  const newer = newerGroups.flatMap((group) => presentVersions(group, known));
  const earlier = earlierGroups.flatMap(versionsOf);
  const isNew = ({ unit, file }: Version): boolean =>
    !earlier.some((old) => old.unit === unit && old.file.content === file.content);
  // The machines no longer know whether a replaced version has run, and any doubt counts as a run.
  const started = [
    ...newer.filter((version) => mayHaveRun(version, known.view)),
    ...earlierFailures.flatMap(({ groups }) => groups.flatMap(versionsOf)),
  ].filter(isNew);
  const paths = findUnitsOnNewerData({ earlier, newer, started }, known);

  const reasons = new Map<string, string>();
  for (const { name, service, units } of earlierGroups) {
    const [path] = Object.keys(units).flatMap((unit) => paths.get(unit) ?? []);
    if (path !== undefined && !forced.includes(name)) reasons.set(service, newerDataText(path));
  }

  // The loop also visits the services that it adds.
  const isChanged = (name: string): boolean => !same.includes(unitOf(name, declared));
  for (const service of reasons.keys()) {
    for (const needed of companionsOf(service, declared).filter(isChanged)) {
      reasons.getOrInsert(needed, `${service} needs it`);
    }
  }
  return [...reasons].map(([service, reason]) => ({ service, reason }));
}

/** Lists a service's dependencies, and the other members of its pod. */
function companionsOf(name: string, declared: readonly ServiceSpec[]): string[] {
  const { dependsOn = [] } = declared.find(({ service }) => service === name) ?? {};
  const unit = unitOf(name, declared);
  return declared
    .filter(
      (spec) =>
        deployedUnit(spec) === unit || dependsOn.some(({ service }) => service === spec.service),
    )
    .map(({ service }) => service);
}

function unitOf(name: string, declared: readonly ServiceSpec[]): string {
  const spec = declared.find(({ service }) => service === name);
  return spec ? deployedUnit(spec) : "";
}

function versionsOf({ units, definition }: UnitGroup): Version[] {
  const file = fileOf(definition);
  return Object.keys(units).map((unit) => ({ unit, file }));
}

/** A replica that the update has not reached has its earlier file. */
function presentVersions({ units }: UnitGroup, { view }: Known): Version[] {
  return Object.keys(units).flatMap((unit) => {
    const file = view.units.get(unit)?.value;
    return file ? { unit, file } : [];
  });
}
