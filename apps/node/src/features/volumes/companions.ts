// MachineOf= keeps units on one machine, as in a folder's group. A move takes along only their anonymous
// volumes, so a unit with other data of its own could then run nowhere.
import { tieOf } from "../../state/placement/ties.js";
import { allModels } from "./catalog.js";
import type { VolumeContext } from "./context.js";
import { companionsOf, hasFinished } from "./move-group.js";

type Known = Pick<VolumeContext, "view" | "models">;

/**
 * Describes each unit that MachineOf= joins to the moving `units`, and that is tied to a machine which they
 * leave. One that is on another machine already loses nothing by the move.
 */
export function strandedCompanions(known: Known, units: readonly string[], to: string): string[] {
  const all = allModels(known).filter((model) => !model.fleet.global);
  const moving = all.filter(({ name }) => units.includes(name.name));
  const left = moving.flatMap((model) => tieOf(model, known.view)?.machine ?? []);

  return companionsOf(moving, all).flatMap((model) => {
    const { machine, reason } = tieOf(model, known.view) ?? {};
    const staysBehind = machine !== undefined && machine !== to && left.includes(machine);
    return staysBehind && !hasFinished(known, model) ? `${model.name.name} (${reason})` : [];
  });
}
