import { shellWord } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import { hostDataOf } from "../../state/data/local-data.js";
import { selects } from "../../state/placement/belongs-on.js";
import { allowsMachine } from "../../state/placement/cluster-state.js";
import { volumesOf } from "../../state/placement/ties.js";
import { withContainers } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { conflict } from "./context.js";
import { anonymousCopies, declaresHome, homesOfUnit, stillMounted } from "./unit-homes.js";
import { uploadsKeptOn } from "./written-uploads.js";

/** Refuses a unit's new file if it rules out the machine of the unit's data: the unit would stop and not start. */
export function refuseStrandingFile({ name, content }: NamedFile, view: ClusterView): void {
  const machine = view.machines.get(view.schedule.get(name)?.value.machine ?? "")?.value;
  if (machine === undefined || view.units.get(name)?.value.content === content) return;
  const { model } = parseUnit(name, content);
  if (model === undefined || model.fleet.global || allowsMachine(model, machine)) return;

  const volume = volumesOf(model).find(
    (one) => view.records.volume.get(one)?.value.machine === machine.id,
  );
  if (volume === undefined && !keepsHome(model, content, machine.id, view)) return;

  const data = volume === undefined ? "its data" : `volume ${volume}`;
  const leave = volume === undefined ? "; to leave the data behind, set Sticky=no" : "";
  throw conflict(
    `cannot update ${name}: ${data} is on ${machine.name}, which its placement does not allow`,
    howToMove(model, content, machine.id, view) + leave,
  );
}

/** Tells whether a unit's own data would still tie it to a machine with this file. */
function keepsHome(model: UnitModel, content: string, machine: string, view: ClusterView): boolean {
  const homes = homesOfUnit(model, view).filter((home) => home.machine === machine);
  if (homes.length === 0) return false;
  if (declaresHome(model, content) || uploadsKeptOn(machine, model, view).length > 0) return true;

  const copies = anonymousCopies(view);
  return withContainers(model).some(
    (one) => stillMounted(copies.get(one.name.name) ?? [], one).length > 0,
  );
}

/** The present file may rule out the target, so the move needs --force. */
function howToMove(model: UnitModel, content: string, from: string, view: ClusterView): string {
  const machines = [...view.machines.values()].map(({ value }) => value);
  const target = machines.find((machine) => selects(model, machine))?.name;
  if (target === undefined) return "it allows no machine that is up; correct the placement";

  const unit = shellWord(model.name.name);
  const move = `run flotilla volume move --unit --force ${unit} ${target}, and repeat this command`;
  const parts = [{ model, content }, ...(model.pod?.containers ?? [])];
  const paths = new Set([
    ...parts.flatMap((part) => hostDataOf(part.model, part.content)),
    ...uploadsKeptOn(from, model, view).map(({ directory }) => directory),
  ]);
  if (paths.size === 0) return move;
  return `stop the unit, copy ${[...paths].join(", ")} to ${target}, ${move}`;
}
