/** Finds the containers that get the upload behind an override, which lacks all edits since 0.5.0 sent it. */
import { stat } from "node:fs/promises";
import type { KnownFinding } from "@flotilla/client";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { FeatureContext } from "../feature.js";
import { containersInPlace, mountsInPlace } from "./in-place.js";

/** Finds this machine's overrides whose paths are gone. */
export async function missingOverrideFindings({
  view,
  models,
  machineId,
}: FeatureContext): Promise<KnownFinding[]> {
  const machineName = nameOfMachine(view, machineId);
  const findings: KnownFinding[] = [];
  for (const { unit, project, service, mounts } of containersInPlace(view, models, machineId)) {
    for (const { path } of mounts.filter(({ volume }) => volume === undefined)) {
      const exists = await stat(path).then(Boolean, () => false);
      if (exists) continue;
      findings.push({
        severity: "warning",
        code: "old-upload-mounted",
        where: unit,
        key: path,
        what: `${path} is gone from ${machineName}, so it starts with an old upload of that path`,
        hint: `run flotilla compose up in the project's directory on ${machineName}; or put the path back, and run flotilla compose -p ${project} restart ${service}`,
      });
    }
  }
  return findings;
}

/** Finds the containers that have left the machine of their overrides, as after a drain. */
export function leftOverrideFindings(context: FeatureContext): KnownFinding[] {
  const { view } = context;
  const homes = new Set([...view.records.localPaths.keys()].map((key) => key.split("/")[1] ?? ""));
  return [...homes].flatMap((home) => {
    const others = [...view.machines.keys()].filter((machine) => machine !== home);
    return others.flatMap((machine) => findingsAwayFrom(home, machine, context));
  });
}

function findingsAwayFrom(
  home: string,
  machine: string,
  { view, models }: FeatureContext,
): KnownFinding[] {
  return [...view.scheduledOn(machine).keys()].flatMap((unit) => {
    const file = view.units.get(unit)?.value;
    if (file === undefined) return [];
    const parsed = models.get(unit, file);
    const targetsInPlace = mountsInPlace(view, machine, parsed, file.content).map(
      ({ target }) => target,
    );
    const left = mountsInPlace(view, home, parsed, file.content).filter(
      ({ volume, target }) => volume === undefined && !targetsInPlace.includes(target),
    );

    return left.map(
      ({ path }): KnownFinding => ({
        severity: "warning",
        code: "old-upload-mounted",
        where: unit,
        key: path,
        what: `it runs on ${nameOfMachine(view, machine)} with an upload that may be older than ${path} on ${nameOfMachine(view, home)}`,
        hint: `set ${path} to upload in x-flotilla.binds, then run flotilla compose up`,
      }),
    );
  });
}
