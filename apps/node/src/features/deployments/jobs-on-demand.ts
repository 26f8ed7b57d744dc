import { startsWithPod } from "../../state/runs/launch.js";
import { definitionOfUnit, factsOf } from "../../state/units/definitions.js";
import { isFromFolder } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isOnDemand } from "../projects/index.js";
import { isJob } from "./plan/is-job.js";

/**
 * Tells whether a unit is a folder's job that the folder does not start. It follows its group through
 * MachineOf=, so it is no batch job. The settings of a deployment in progress count already.
 */
export function isJobOnDemand(unit: string, view: ClusterView): boolean {
  const file = view.units.get(unit)?.value;
  if (file === undefined || !isFromFolder(file.content)) return false;

  const { model, compose } = factsOf(definitionOfUnit(unit, file));
  if (model === undefined || compose === undefined) return false;
  if (!isJob({ model }) || startsWithPod(model) || model.fleet.machineOf.length === 0) return false;

  const { applied } = view.records.declaration.get(compose.project)?.value ?? {};
  const spec = applied?.services.find((service) => service.unit === unit);
  return isOnDemand(compose.service, spec?.settings);
}
