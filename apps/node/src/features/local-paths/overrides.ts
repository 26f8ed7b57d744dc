/**
 * An *override* makes one machine mount a local path in place of the upload that a unit names. Release 0.5.0
 * stored them as `localPaths` records, and nothing creates new ones. They stay in effect, because
 * other unit files would restart their containers.
 */
import { posix } from "node:path";
import type { LocalMount, PathOverride } from "@flotilla/client";
import { isUploadOf, labelIn } from "@flotilla/internal/node";
import type { UnitModel } from "@flotilla/units";
import type { ClusterView } from "../../state/view/cluster-view.js";

/**
 * Returns the paths that a machine mounts in a container in place of its uploads. The version of an upload
 * does not matter, so that no rollback brings an old copy back.
 */
export function overridesOf(
  view: ClusterView,
  machine: string,
  { project, service }: { readonly project: string; readonly service: string },
  model: UnitModel,
): LocalMount[] {
  const record = view.records.localPaths.get(`${project}/${machine}`)?.value;
  if (record === undefined) return [];

  const configs = model.flotilla.configs ?? [];
  return record.mounts.flatMap((mount) => {
    if (mount.service !== service) return [];

    // An upload's label differs between a config file and an archive, and a path can have been both.
    const shown = posix.relative(record.directory, mount.source);
    const upload = configs.filter(
      ({ name }) => labelIn(name) === labelIn(mount.storedAs) || isUploadOf(shown, name),
    );
    if (upload.length === 0) return [];

    const archive = model.container?.binds.find(({ destination }) => destination === mount.target);
    if (archive !== undefined) return { ...mount, readOnly: archive.readOnly };
    const isConfigFile = upload.some(({ options }) => options["target"] === mount.target);
    return isConfigFile ? mount : [];
  });
}

/** Lists the overrides that were recorded for a project, whether or not a unit still names their uploads. */
export function recordedOverrides(view: ClusterView, project: string): PathOverride[] {
  return [...view.records.localPaths].flatMap(([key, record]) => {
    const [owner, machine = ""] = key.split("/");
    return owner === project ? record.value.mounts.map((mount) => ({ ...mount, machine })) : [];
  });
}
