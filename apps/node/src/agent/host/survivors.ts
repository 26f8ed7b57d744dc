import { NEEDS, namedBy, type UnitModel } from "@flotilla/units";
import { modelOf, staysPut } from "../../state/placement/ties.js";
import { triggeredBy } from "../../state/runs/launch.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/**
 * Tells whether a unit keeps running after flotillad has died and its lease has expired. That is safe
 * only if the cluster will not start the unit elsewhere.
 */
export function survivesDaemon(model: UnitModel, view: ClusterView, models: UnitModels): boolean {
  const { name, flotilla, container } = model;
  // A container stays where its pod does.
  const placed = container?.pod ? modelOf(container.pod.unit, view, models) : model;
  if (placed === undefined) return false;
  if (name.type !== "service" && name.type !== "mount") return false;
  if (flotilla.whenCutOff === "stop" || !staysPut(placed, view)) return false;
  const namesakes = [...view.machines.values()].filter(
    ({ value }) => value.name === placed.flotilla.machines?.[0],
  );
  if (namesakes.length > 1) return false;
  // The next daemon could not listen on an address that the service still has.
  const isActivated = [...view.units.keys()].some((unit) => {
    const socket = unit.endsWith(".socket") ? modelOf(unit, view, models) : undefined;
    return socket !== undefined && triggeredBy(socket) === name.name;
  });
  // The next daemon would unmount a mount that has not survived.
  const losesMount = namedBy(model, NEEDS).some((unit) => {
    const mount = /\.(?:auto)?mount$/.test(unit) ? modelOf(unit, view, models) : undefined;
    return mount !== undefined && (mount.name.type === "automount" || !staysPut(mount, view));
  });
  return !isActivated && !losesMount;
}
