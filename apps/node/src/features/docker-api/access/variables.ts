// The variables that the cluster stores as secrets, for the services that an admin has granted them.
import { limited } from "../../../limited.js";
import type { UnitRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import { type Secrets, variableSetsOf } from "../../secrets/index.js";
import { type Entry, fileInRollout } from "../view/entries.js";
import { type AccessSource, clientOn, seesUnit } from "./clients.js";

/** The time limit for reading one set of variables, in milliseconds. */
const READ_MS = 10_000;

/** The parts of the daemon that read variables. */
export interface VariableSource extends Pick<FeatureContext, "models"> {
  readonly secrets: Pick<Secrets, "readVariables">;
}

/** Returns a container's secret variables. It rejects if any is unavailable, since that may be an access rule. */
export async function readSecretVariables(
  { details, file }: Entry,
  { models, secrets }: VariableSource,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const reads = setsOf(details.unit.name, file, models).map((set) =>
    secrets.readVariables(set, limited(signal, READ_MS)),
  );
  return Object.fromEntries((await Promise.all(reads)).flat());
}

/** Returns the IDs of the values that a machine may fetch, because a container on it may read them. */
export function grantedValues(
  machine: string,
  source: AccessSource & Pick<FeatureContext, "planner">,
): string[] {
  const { view, models, planner } = source;
  if (view.records.dockerGrant.size === 0) return [];

  const readers = [...planner.globalUnits(machine), ...view.scheduledOn(machine)]
    .flatMap((unit) => clientOn(machine, unit, source) ?? [])
    .filter((client) => client.seesAllVariables);
  if (readers.length === 0) return [];

  return [...view.units.keys()]
    .filter((unit) => readers.some((reader) => seesUnit(reader, unit, source)))
    .flatMap((unit) => filesOf(unit, view).flatMap((file) => setsOf(unit, file, models)))
    .map(({ id }) => id);
}

/** Returns a unit's file, and the earlier ones that its machines still run during an update. */
function filesOf(unit: string, view: AccessSource["view"]): UnitRecord[] {
  const states = [...(view.states.get(unit)?.values() ?? [])];
  const earlier = states.map(({ value }) => fileInRollout(unit, value.hash, view));
  return [view.units.get(unit)?.value, ...earlier].filter((file) => file !== undefined);
}

function setsOf(unit: string, file: UnitRecord, models: AccessSource["models"]) {
  const { model } = models.get(unit, file);
  return model === undefined ? [] : variableSetsOf(model, file.content);
}
