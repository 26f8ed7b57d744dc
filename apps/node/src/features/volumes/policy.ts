import { hasCapability } from "@flotilla/internal";
import type { UnitModel, VolumePolicy } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import { isUpWith } from "../../state/capabilities/queries.js";
import { expandDirectory } from "../../state/data/system-directories.js";
import { volumesOf } from "../../state/placement/ties.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { allModels } from "./catalog.js";
import { conflict, type VolumeContext } from "./context.js";
import { copyKey } from "./copies.js";

type Known = Pick<VolumeContext, "view" | "models">;

/** Returns the VolumePolicy= lines of a unit. A pod's include those of its containers. */
export function policiesOf({ flotilla, pod }: UnitModel): readonly VolumePolicy[] {
  const own = flotilla.volumePolicies ?? [];
  return pod ? [...own, ...pod.containers.flatMap(({ model }) => policiesOf(model))] : own;
}

/** Combines the policies that units have for a volume. A setting of any unit counts. */
export function policyOf(known: Known, volume: string): VolumePolicy {
  const all = allModels(known).flatMap(policiesOf);
  const given = all.filter((policy) => policy.volume === volume);
  return Object.assign({ volume }, ...given, { snapshots: given.some((one) => one.snapshots) });
}

/** Returns the volumes that a unit's file asks snapshots for. */
export function snapshotVolumes(model: UnitModel | undefined): string[] {
  return (model ? policiesOf(model) : []).flatMap((one) => (one.snapshots ? one.volume : []));
}

/** Returns the volumes that the new file of a running rollout asks snapshots for. */
export function snapshotVolumesOfRollout({ view, models }: Known, name: string): string[] {
  const rollout = view.rollouts.get(name)?.value;
  if (rollout?.phase !== "running") return [];
  const { hash, contents, units } = rollout;
  const content = contents[hash] ?? "";
  if (!content.includes("VolumePolicy")) return [];
  return units.flatMap((unit) => snapshotVolumes(models.get(unit, { hash, content }).model));
}

/** Tells whether a unit asks for snapshots of a volume, or is about to get a file that does. */
export function wantsSnapshots(known: Known, volume: string): boolean {
  const isComing = (rollout: string): boolean =>
    snapshotVolumesOfRollout(known, rollout).includes(volume);
  return policyOf(known, volume).snapshots || [...known.view.rollouts.keys()].some(isComing);
}

/** Tells whether a volume is a plain directory on a machine that could give it the snapshots it asks for. */
export function needsConversion(known: Known, name: string): boolean {
  const { records, machines } = known.view;
  const home = records.volume.get(name)?.value;
  const copy = home && records.volumeCopy.get(copyKey({ name, id: home.id }, home.machine))?.value;
  if (!home || !copy || copy.snapshots || copy.path || copy.discard) return false;
  return isUpWith({ machines }, home.machine, "snapshots") && wantsSnapshots(known, name);
}

/** Refuses a policy that would have no effect, or that would keep its unit from running. */
export function checkPolicies(model: UnitModel, view: ClusterView): void {
  const unit = model.name.name;
  const { container, pod } = model;
  const binds = [container, pod, ...(pod?.containers.map((one) => one.model.container) ?? [])];
  const paths = binds.flatMap((section) => section?.binds.map(({ source }) => source) ?? []);
  const mounted = [...volumesOf(model), ...paths.map(expandDirectory)];
  for (const { volume, snapshots } of model.flotilla.volumePolicies ?? []) {
    // A pod's container may name a volume of the pod.
    if (!mounted.includes(volume) && container?.pod === undefined) {
      throw new NodeError(
        "bad-unit",
        `${unit}: VolumePolicy= names ${volume}, which it does not mount`,
        {
          hint: `it mounts ${mounted.join(", ") || "no named volume"}`,
        },
      );
    }
    if (snapshots) checkSnapshots(volume, view);
  }
}

function checkSnapshots(name: string, { records, machines }: ClusterView): void {
  const home = records.volume.get(name)?.value;
  const copy = home && records.volumeCopy.get(copyKey({ name, id: home.id }, home.machine))?.value;
  if (copy?.path !== undefined) {
    const message = `volume ${name} cannot have snapshots: it is the machine's own ${copy.path}`;
    throw conflict(message, "use a named volume");
  }
  const own = machines.get(home?.machine ?? "");
  const candidates = own === undefined ? [...machines.values()] : [own];
  if (candidates.some(({ value }) => hasCapability(value, "snapshots"))) return;
  const reason = own ? `its machine ${own.value.name} does not` : "no machine can";
  throw conflict(
    `volume ${name} cannot have snapshots: ${reason} support them`,
    "install btrfs-progs there, and restart flotillad",
  );
}
