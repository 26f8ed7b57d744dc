import { fileOn } from "../../state/rollouts/file-on.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { unreadableOfMachine, unreadableOfUnit } from "../../state/view/unreadable.js";
import type { UnitTarget } from "./unit-worker.js";

interface Known {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly machineId: string;
}

/**
 * Whether a loaded unit must stay as it is, because this version cannot read its records or its new
 * file. It still stops if the readable records say that it was stopped, moved or destroyed.
 */
export function isFrozen(
  name: string,
  loaded: UnitTarget,
  { view, models, machineId }: Known,
): boolean {
  // The cache has dropped a destroyed unit, so this parses its file.
  const isGlobal = (): boolean => models.get(name, loaded).model?.fleet.global === true;
  const file = fileOn(view, name, machineId);
  const isUnreadable =
    unreadableOfUnit(view, name) !== undefined ||
    (unreadableOfMachine(view, machineId) !== undefined && isGlobal()) ||
    (file !== undefined && models.get(name, file).model === undefined);
  if (!isUnreadable) return false;
  const mayBe = (kind: "unit" | "desired" | "schedule", isKnown: boolean): boolean =>
    isKnown || view.isUnreadable(kind, name);
  return (
    mayBe("unit", file !== undefined) &&
    mayBe("desired", (view.desired.get(name)?.value.state ?? "inactive") !== "inactive") &&
    mayBe("schedule", isGlobal() || view.schedule.get(name)?.value.machine === machineId)
  );
}
