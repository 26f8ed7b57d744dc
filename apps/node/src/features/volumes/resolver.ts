import type { Pins } from "@flotilla/client/internal";
import { isSticky, volumesOf } from "../../state/placement/ties.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { NamedFile, UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { refuseSplitUpdate } from "./placement.js";
import { refuseSplitPod } from "./pod-homes.js";
import { checkPolicies, policiesOf } from "./policy.js";
import { refuseStrandingFile } from "./refuse-stranding.js";

/**
 * Returns the resolver that checks a unit's volumes before the unit is stored. Its pins name the
 * capabilities that the unit's machine must have.
 */
export function volumeResolver(view: ClusterView): UnitResolver {
  const resolve: UnitResolver = async (request): Promise<Pins> => {
    const { model } = request;
    refuseSplitUpdate(request, view);
    refuseSplitPod(request, view);
    checkPolicies(model, view);

    const volumes = (model.pod ?? model.container)?.volumes ?? [];
    const namesMachines = model.flotilla.machines !== undefined;
    if (volumes.length === 0 && !isSticky(model) && !namesMachines) return {};

    const hasSnapshots = policiesOf(model).some((policy) => policy.snapshots);
    if (!hasSnapshots) return { "volumes:local": "required" };
    return { "volumes:local": "required", "snapshots:btrfs": "required" };
  };
  const changedProtection = (files: readonly NamedFile[]): string[] => [
    ...new Set(files.flatMap((file) => lostPolicies(file, view))),
  ];
  const checkEdit = (file: NamedFile): void => refuseStrandingFile(file, view);
  return Object.assign(resolve, { changedProtection, checkEdit });
}

/** Describes each standby and backup that a unit's data would lose with another file. */
function lostPolicies({ name, content }: NamedFile, view: ClusterView): string[] {
  const present = parseUnit(name, view.units.get(name)?.value.content ?? "").model;
  const next = parseUnit(name, content).model;
  if (present === undefined || next === undefined) return [];

  const before = policiesOf(present);
  const after = policiesOf(next);
  const standbys = before
    .filter(({ volume, standby }) => standby && volumesOf(next).includes(volume))
    .filter(({ volume }) => !after.some((policy) => policy.volume === volume && policy.standby));
  const optOuts = after
    .filter(({ backup }) => backup === "none")
    .filter(({ volume }) => !before.some((old) => old.volume === volume && old.backup === "none"));
  return [
    ...standbys.map(({ volume }) => `volume ${volume} would lose its standby`),
    ...optOuts.map(({ volume }) => `${volume} would be left out of backups`),
  ];
}
