// An override makes a machine mount a local path in place of the upload that a unit names. For the data
// layer, that is a mount of a host path.
import type { LocalMount } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { isConfined } from "../../state/capabilities/confined.js";
import type { FeatureContext } from "../feature.js";
import { overridesOf } from "../local-paths/index.js";
import { declarationOf, type Projects, type ServiceSpec } from "../projects/index.js";

type Cluster = Pick<FeatureContext, "view" | "models">;

/** Lists the overrides that a container gets on a machine. */
export function overridesOfUnit(
  { view, models }: Cluster,
  model: UnitModel,
  machine: string | undefined,
): LocalMount[] {
  if (view.records.localPaths.size === 0 || machine === undefined) return [];
  const unit = model.name.name;
  const file = view.units.get(unit)?.value;
  if (file === undefined || isConfined(file.content)) return [];

  const { compose } = models.get(unit, file);
  return compose ? overridesOf(view, machine, compose, model) : [];
}

/**
 * Lists the overrides of a project's services, even if those are down. Machines that are down are left out,
 * because their services run on the uploads elsewhere.
 */
export function overridesOfProject(
  known: Cluster & Pick<Projects, "ownership">,
  project: string,
): (LocalMount & { readonly machine: string })[] {
  const { machines, records } = known.view;
  if (records.localPaths.size === 0) return [];
  const recorded = [...machines.keys()].flatMap((machine) => {
    const mounts = records.localPaths.get(`${project}/${machine}`)?.value.mounts ?? [];
    return mounts.map((mount) => ({ ...mount, machine }));
  });
  if (recorded.length === 0) return [];

  const { services } = declarationOf(project, known).applied;
  return recorded.filter((mount) => services.some((service) => hasUpload(service, mount)));
}

/** Tells whether a service still has any version of the upload that an override replaces. */
function hasUpload({ service, storedFiles }: ServiceSpec, mount: LocalMount): boolean {
  const withoutVersion = mount.storedAs.slice(0, mount.storedAs.lastIndexOf(".") + 1);
  const isVersion = (file: string): boolean => file.startsWith(`config:${withoutVersion}`);
  return service === mount.service && storedFiles.some(isVersion);
}
