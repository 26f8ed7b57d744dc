import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { UnitModel } from "@flotilla/units";
import { isConfined } from "../../state/capabilities/confined.js";
import type { ParsedUnit, UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { copyKey, FILE_ENTRY } from "../volumes/index.js";
import { overridesOf } from "./overrides.js";

/** A container's mount of a path in place. */
export interface MountInPlace {
  /** The path on the machine: that of the linked volume, or of the override. */
  readonly path: string;
  /** The linked volume. An override has none. */
  readonly volume?: string;
  readonly subpath?: string | undefined;
  readonly target: string;
  readonly readOnly: boolean;
}

/** Lists the paths that the container of a project's service mounts in place if it runs on this machine. */
export function mountsInPlace(
  view: ClusterView,
  machine: string,
  { model, compose }: ParsedUnit,
  content: string,
): MountInPlace[] {
  if (model?.container === undefined || compose === undefined) return [];
  const mounts: MountInPlace[] = [];

  for (const { name = "", subpath, destination: target, readOnly } of model.container.volumes) {
    const id = view.records.volume.get(name)?.value.id ?? "";
    const path = view.records.volumeCopy.get(copyKey({ name, id }, machine))?.value.path;
    if (path !== undefined) mounts.push({ path, volume: name, subpath, target, readOnly });
  }

  // A limited caller's unit gets no path of the machine through an override.
  const overrides = isConfined(content) ? [] : overridesOf(view, machine, compose, model);
  for (const { source: path, target, readOnly } of overrides) {
    mounts.push({ path, target, readOnly });
  }
  return mounts;
}

/** A container of a project's service that mounts paths in place. */
interface ContainerInPlace {
  readonly unit: string;
  readonly project: string;
  readonly service: string;
  readonly isOfFolder: boolean;
  readonly model: UnitModel;
  readonly mounts: readonly MountInPlace[];
}

/** Lists the containers on a machine that mount its paths in place, except one-offs. */
export function containersInPlace(
  view: ClusterView,
  models: UnitModels,
  machine: string,
): ContainerInPlace[] {
  return [...view.scheduledOn(machine).keys()].flatMap((unit) => {
    const file = view.units.get(unit)?.value;
    if (file === undefined) return [];
    const parsed = models.get(unit, file);
    const { compose, folder, model, isOneOff } = parsed;
    if (compose === undefined || model === undefined || isOneOff) return [];

    const mounts = mountsInPlace(view, machine, parsed, file.content);
    const isOfFolder = folder !== undefined;
    return mounts.length === 0 ? [] : { ...compose, unit, isOfFolder, model, mounts };
  });
}

/** Returns the file or directory that a mount shows. The volume of a single file has it as its only entry. */
export async function sourceOf({ path, subpath = "" }: MountInPlace): Promise<string> {
  const stats = subpath === FILE_ENTRY ? await stat(path).catch(() => undefined) : undefined;
  return stats?.isFile() ? path : join(path, subpath);
}
