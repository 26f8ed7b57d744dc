// A container's copy of an upload is data once the container has written to it. Its machine reports that
// (`UploadWatch`), and the unit gets a home as for an anonymous volume. No move copies these files.

import { basename, dirname, join } from "node:path";
import { isUploadSource, UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import { UPLOADS_DIRECTORY } from "../../state/data/local-data.js";
import type { UploadWithWrites } from "../../state/placement/placement-constraint.js";
import { withContainers } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** A container's copy of an upload, to which it has written. */
export interface WrittenUpload {
  readonly unit: string;
  readonly machine: string;
  /** The directory of the copy on that machine. */
  readonly directory: string;
}

/** Returns all copies that machines have reported as written. */
export function writtenUploads(view: ClusterView): WrittenUpload[] {
  return [...view.records.writtenUpload].map(([key, { value }]) => ({
    unit: value.unit,
    machine: basename(key),
    directory: join(UPLOADS_DIRECTORY, dirname(key)),
  }));
}

/** Returns the path at which a container's file mounts a copy writable, if it does. */
export function destinationOf(
  { unit, directory }: WrittenUpload,
  { name, container }: UnitModel,
): string | undefined {
  if (name.name !== unit) return undefined;
  const isCopy = (source: string): boolean =>
    isUploadSource(source) && basename(dirname(source)) === basename(directory);
  return container?.binds.find(({ source, readOnly }) => !readOnly && isCopy(source))?.destination;
}

/** Returns the written copies on a machine that a unit or its containers mount. Sticky=no gives them up. */
export function uploadsKeptOn(
  machine: string | undefined,
  model: UnitModel,
  view: ClusterView,
): WrittenUpload[] {
  if (view.records.writtenUpload.size === 0 || model.flotilla.sticky === false) return [];
  // A pod decides for its containers.
  if (model.container?.pod !== undefined) return [];
  const owners = withContainers(model);
  return writtenUploads(view).filter(
    (copy) => copy.machine === machine && owners.some((owner) => destinationOf(copy, owner)),
  );
}

/** Returns the written copies that a unit's file keeps on its home, or else on its machine. */
export function uploadsWithWrites(
  unit: string,
  content: string,
  view: ClusterView,
): UploadWithWrites[] {
  const machine = (view.records.sticky.get(unit) ?? view.schedule.get(unit))?.value.machine;
  // A template may have thousands of instances, so parse only if there can be a result.
  if (machine === undefined || view.records.writtenUpload.size === 0) return [];
  const { model } = content.includes(UPLOAD_DIRECTORY) ? parseUnit(unit, content) : {};
  if (model === undefined) return [];

  return uploadsKeptOn(machine, model, view).flatMap((copy) =>
    withContainers(model).flatMap((owner) => {
      const destination = destinationOf(copy, owner);
      return destination === undefined ? [] : { ...copy, destination };
    }),
  );
}

/** Returns the written copies that are on the home of their unit, which may be destroyed. */
export function uploadsAtHome(view: ClusterView): WrittenUpload[] {
  return writtenUploads(view).filter(
    ({ unit, machine }) => view.records.sticky.get(unit)?.value.machine === machine,
  );
}
