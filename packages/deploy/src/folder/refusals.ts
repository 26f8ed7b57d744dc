/** The checks that `start`, `deploy` and their plans apply to a prepared folder. */
import type { PlanRequest, PlanResult } from "@flotilla/client";
import { DeployError } from "../errors.js";
import type { PreparedFolder } from "./plan/prepare.js";

/** Throws if the cluster uses other files than the folder. */
export function refuseEdits(directory: string, { units, removed }: PreparedFolder): void {
  // A first start that has failed may have left some files, of which none is in use.
  const deployed = [...units.flatMap(({ known }) => known ?? []), ...removed];
  if (deployed.every(({ desired }) => desired === "inactive")) return;

  const details = [
    ...units.filter(({ isEdited }) => isEdited).map(({ name }) => `${name} has changed`),
    ...removed.map(({ name }) => `${name} is no longer in the folder`),
  ];
  if (details.length === 0) return;
  throw new DeployError(
    "unit-differs",
    `cannot start ${directory}: the cluster has another version of it`,
    {
      details,
      hint: `flotilla deploy ${directory} applies the changes, and flotilla plan deploy ${directory} shows them`,
    },
  );
}

/** Returns the request that simulates where the folder's units would run. */
export function placementRequest({ units, removed }: PreparedFolder): PlanRequest {
  return {
    units: units.map(({ name, content, desired, known }) => {
      // A timer may have launched a unit that the folder only loads.
      const stays = known?.desired === desired || known?.desired === "launched";
      return { name, content, ...(!stays && { desired }) };
    }),
    destroy: removed.map(({ name }) => name),
  };
}

/** Throws if a unit would lose its machine and find no other. */
export function refuseStranded(
  directory: string,
  prepared: PreparedFolder,
  { waiting }: PlanResult,
): void {
  const placed = prepared.units.filter(({ known }) => known?.target !== undefined);
  const stranded = waiting.filter(({ unit }) => placed.some(({ name }) => name === unit));
  if (stranded.length === 0) return;
  throw new DeployError(
    "cannot-run",
    `cannot deploy ${directory}: some of its units would have no machine`,
    {
      details: stranded.map(({ unit, reason }) => `${unit}: ${reason}`),
      hint: "units that depend on each other need one machine; change their placement rules, or bring their data together with flotilla volume move",
    },
  );
}
