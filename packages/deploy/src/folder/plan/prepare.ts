/** Turns a directory into the units of a project, and compares them with the cluster's. */
import type { Consequence, DesiredState } from "@flotilla/client";
import type { DeployContext } from "../../context.js";
import type { PlannedBind } from "../../data/planned-bind.js";
import type { Draft } from "../compiler/draft.js";
import { contentOf, draftsOf, type Folder, type FolderUnit } from "../compiler/folder.js";
import type { Graph } from "../compiler/graph.js";
import { modelOf, volumesOf } from "../compiler/groups.js";
import { readChecked } from "./checked-folder.js";
import { warnOfLeftVolumes, warnOfOutsideLinks } from "./checks.js";
import { completeUnits } from "./complete-units.js";
import { type Deployed, type DeployedUnit, SECTION } from "./deployed.js";
import { claimVolumes } from "./volume-owners.js";

/** A unit as the folder wants it. */
export interface WantedUnit {
  readonly name: string;
  readonly content: string;
  /** The state in which a first start leaves it. */
  readonly desired: DesiredState;
  /** The containers of its pod, each with whether the folder starts it. */
  readonly containers: readonly { readonly name: string; readonly isStarted: boolean }[];
  /** The cluster's version. */
  readonly known: DeployedUnit | undefined;
  /** The cluster has another file for it. */
  readonly isEdited: boolean;
}

/** The changes that a folder asks of a cluster. */
export interface PreparedFolder {
  /** The name of its project. */
  readonly name: string;
  /** The templates, and then the units in the order of their start. */
  readonly units: readonly WantedUnit[];
  /** The units that it had before, and no longer defines. */
  readonly removed: readonly DeployedUnit[];
  /** The volumes that its units mount, and have not mounted so far. */
  readonly addedVolumes: readonly string[];
  /** The variables and uploads that the cluster lacks. */
  readonly uploads: readonly string[];
  /** The treatment of each local path. */
  readonly binds: readonly PlannedBind[];
  /** Explains each local path: verb, path, explanation. */
  readonly pathRows: readonly string[][];
  /** The consequences that only this computer can see, because they concern its files. */
  readonly consequences: readonly Consequence[];
  /** The user's file of each unit, and of each container of a pod, by the unit's name. */
  readonly drafts: ReadonlyMap<string, Draft>;
  /** Sends the variables, uploads and volumes that the units need. The project must be reserved. */
  readonly provide: (signal?: AbortSignal, caller?: { isLimited: boolean }) => Promise<void>;
}

/**
 * Reads a directory and the cluster, and reports the warnings. It changes nothing. `replace` is false
 * for a command that restarts no running unit.
 */
export async function prepareFolder(
  context: DeployContext,
  directory: string,
  options: { readonly replace: boolean } = { replace: true },
): Promise<PreparedFolder> {
  const checked = await readChecked(context, directory);
  const { folder, deployed, known } = checked;
  const { graph, launched, paths, files, stored } = await completeUnits(context, checked, options);

  const pathVolumes = paths.binds.map(({ volume }) => volume);
  warnOfLeftVolumes(context, folder, known, pathVolumes);
  const recordVolumes = await claimVolumes(context, folder, known);
  await warnOfOutsideLinks(context, graph);

  const own = wantedUnits(folder, graph, launched, known);
  const units = [...own, ...scaledInstances(own, deployed)];
  const volumes = folder.units.flatMap(draftsOf).flatMap(volumesOf);
  const mounted = [...known.values()].flatMap(({ draft }) => volumesOf(draft));
  const missing = files.filter(({ kind, name }) => !stored.has(kind, name));
  return {
    name: folder.name,
    units,
    removed: [...deployed.values()].filter(
      ({ name, pod }) => pod === undefined && !units.some((unit) => unit.name === name),
    ),
    addedVolumes: volumes.filter((volume) => !mounted.includes(volume)),
    uploads: [...new Set(missing.map(({ origin }) => origin))],
    binds: paths.binds,
    pathRows: paths.rows,
    consequences: paths.consequences,
    drafts: new Map(folder.units.flatMap(draftsOf).map((draft) => [draft.name.name, draft])),
    async provide(signal, caller) {
      // The cluster itself records the owner of a limited caller's volumes.
      if (!caller?.isLimited) await recordVolumes();
      await stored.store(files, signal);
      await paths.createVolumes();
    },
  };
}

function wantedUnits(
  folder: Folder,
  graph: Graph,
  launched: ReadonlySet<Draft>,
  deployed: Deployed,
): WantedUnit[] {
  // A pod takes the turn of its last container.
  const order = graph.inStartOrder();
  const turnOf = (unit: FolderUnit): number =>
    Math.max(...draftsOf(unit).map((draft) => order.indexOf(draft)));

  return folder.units
    .toSorted((a, b) => turnOf(a) - turnOf(b))
    .map((unit) => {
      const { name, isTemplate, type } = unit.name;
      const { fleet } = modelOf(unit);
      const content = contentOf(unit);
      const known = deployed.get(name);
      const idle = isTemplate || (type === "timer" && !fleet.global) ? "inactive" : "loaded";
      return {
        name,
        content,
        desired: launched.has(unit.own) ? "launched" : idle,
        containers: unit.containers.map((draft) => ({
          name: draft.name.name,
          isStarted: launched.has(draft),
        })),
        known,
        isEdited: known !== undefined && known.source !== content,
      };
    });
}

/** Returns the instances that were made from the folder's templates by other commands. They follow them. */
function scaledInstances(units: readonly WantedUnit[], deployed: Deployed): WantedUnit[] {
  const byName = new Map(units.map((unit) => [unit.name, unit]));
  return [...deployed.values()].flatMap((known) => {
    const { name, draft, source } = known;
    const template = byName.get(draft.name.template ?? "");
    if (template === undefined || byName.has(name) || !draft.value(SECTION, "Template")) return [];
    const isEdited = source !== template.content;
    return { ...template, name, desired: "launched", containers: [], known, isEdited };
  });
}
