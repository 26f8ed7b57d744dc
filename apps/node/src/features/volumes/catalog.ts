import type { VolumeInfo } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { DataAdvice } from "../../state/data/data-advice.js";
import { nameOfMachine, wasRemoved } from "../../state/membership/roster.js";
import { modelOf } from "../../state/placement/ties.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { VolumeContext } from "./context.js";
import { allCopies, isStaged, type VolumeCopy } from "./copies.js";
import { lossOfCopy } from "./lost-writes.js";
import { activeMove, usersByVolume } from "./placement.js";

type Known = Pick<VolumeContext, "view" | "models">;

/** Returns the models of all units of the cluster. */
export function allModels({ view, models }: Known): UnitModel[] {
  return [...view.units.keys()].flatMap((name) => modelOf(name, view, models) ?? []);
}

/** Lists every copy of every volume, and the volumes that their machine has yet to create. */
export function listVolumes(known: Known): VolumeInfo[] {
  const { view } = known;
  const users = usersByVolume(allModels(known));
  const copies = allCopies(view).filter((copy) => !copy.error && !isStaged(view, copy));
  type Place = Pick<
    VolumeCopy,
    "name" | "id" | "machine" | "unit" | "destination" | "path" | "snapshots" | "outdatedAt"
  >;
  const describe = (copy: Place, state: VolumeInfo["state"]): VolumeInfo => {
    const { name, id, machine, unit, destination, path, snapshots, outdatedAt } = copy;
    const isCurrent = state === "ready" || state === "pending";
    const isMoving = isCurrent && activeMove(view, { units: [], volumes: [name] }) !== undefined;
    const named = (users.get(name) ?? []).map((model) => model.name.name);
    return {
      name,
      id,
      anonymous: unit !== undefined,
      machine,
      machineName: machine && nameOfMachine(view, machine),
      machineUp: machine === "" || view.machines.has(machine),
      ...(wasRemoved(view, machine) && { machineRemoved: true }),
      state: isMoving ? "moving" : state,
      units: unit === undefined ? named.sort() : [unit],
      ...(destination && { destination }),
      ...(path && { path }),
      ...(snapshots && { snapshots }),
      ...(outdatedAt !== undefined && { outdatedAt }),
    };
  };
  const seen = new Set<string>();
  const list = copies.map((copy) => {
    if (copy.discard) return describe(copy, "deleting");
    const home = view.records.volume.get(copy.name)?.value;
    const place = `${copy.name}/${copy.machine}`;
    const isCurrent = home
      ? home.id === copy.id && home.machine === copy.machine
      : !seen.has(place);
    if (isCurrent) seen.add(place);
    if (isCurrent) return describe(copy, "ready");
    const lostWritesAfter = lossOfCopy(view, copy)?.snapshotAt;
    return { ...describe(copy, "orphaned"), ...(lostWritesAfter && { lostWritesAfter }) };
  });
  for (const [name, { value }] of view.records.volume) {
    if (!seen.has(`${name}/${value.machine}`)) list.push(describe({ ...value, name }, "pending"));
  }
  const listed = new Set(list.flatMap(({ name, state }) => (state === "deleting" ? [] : name)));
  for (const name of view.records.volumeName.keys()) {
    if (!listed.has(name)) list.push(describe({ name, id: "", machine: "" }, "pending"));
  }
  return list.sort((a, b) => a.name.localeCompare(b.name) || a.id.localeCompare(b.id));
}

/** Returns the copy of a volume that is in effect. With `machine`, an orphaned one there counts too. */
export function findVolume(known: Known, name: string, machine?: string): VolumeInfo | undefined {
  const copies = listVolumes(known).filter(
    (one) =>
      one.name === name && one.state !== "deleting" && (machine ?? one.machine) === one.machine,
  );
  const current = copies.filter(({ state }) => state !== "orphaned");
  if (current.length < 2) return current[0] ?? (machine === undefined ? undefined : copies.at(-1));
  const names = current.map(({ machineName }) => machineName).join(", ");
  throw new NodeError("bad-request", `volume ${name} exists on several machines: ${names}`, {
    hint: "choose one with --machine",
  });
}

/**
 * Returns the orphaned copy that was made after the one in effect, if there is one. Restoring a
 * backup of the cluster from before a move leaves the only data in such a copy.
 */
export function newerOrphan(volumes: readonly VolumeInfo[], name: string): VolumeInfo | undefined {
  const copies = volumes.filter((one) => one.name === name && one.state !== "deleting");
  const newest = copies.at(-1);
  const hasCurrent = copies.some(({ state }) => state !== "orphaned");
  return hasCurrent && newest?.state === "orphaned" ? newest : undefined;
}

/** The advice for a copy that {@link newerOrphan} returns. */
export function newerOrphanHint({ name, id, machineName }: VolumeInfo): string {
  return `flotilla volume move ${name}@${id} ${machineName} switches to it; if you do not need its data, flotilla volume rm --force ${name}@${id} deletes it`;
}

/** The advice for a volume whose directory is gone. */
export function missingHint(known: Known & { readonly advice?: DataAdvice }, name: string): string {
  const volumes = listVolumes(known);
  const {
    path,
    machine = "",
    machineName,
  } = volumes.find((one) => one.name === name && one.state === "ready") ?? {};
  if (path !== undefined) {
    return `put ${path} back, or run flotilla compose up in the project's directory on ${machineName}`;
  }
  const newer = newerOrphan(volumes, name);
  if (newer?.machineUp) {
    return `${newer.machineName} has a newer copy; flotilla volume move ${name}@${newer.id} ${newer.machineName} switches to it`;
  }
  const rescue =
    known.advice?.promotion?.(name) ??
    known.advice?.restore?.({ units: [], volumes: [name] }, machine);
  // A worker does not know the backups.
  return rescue === undefined
    ? `mount its disk, or restore it from a backup; flotilla volume rm --force ${name} deletes all its copies, and it starts empty`
    : `mount its disk; if the data is lost, run ${rescue.commands.join(", then ")}`;
}

/** Returns the error for a name that no volume has. */
export function unknownVolume(name: string): NodeError {
  return new NodeError("not-found", `there is no volume ${name}`, {
    hint: "run flotilla volume ls",
  });
}

/** Returns the ID of the machine with this name or ID prefix. It may be down if it has volumes. */
export function findMachine(view: ClusterView, given: string): string {
  const matching = (ids: Iterable<string>): string[] => {
    const all = [...new Set(ids)];
    const named = all.filter((id) => nameOfMachine(view, id) === given);
    return named.length > 0 ? named : all.filter((id) => given !== "" && id.startsWith(given));
  };
  const live = matching(view.machines.keys());
  const [first, second] =
    live.length > 0 ? live : matching(allCopies(view).map(({ machine }) => machine));
  if (first !== undefined && second === undefined) return first;
  const hint = "flotilla machine ls lists them";
  if (first === undefined) throw new NodeError("not-found", `no machine ${given} is up`, { hint });
  throw new NodeError("bad-request", `${given} matches several machines`, { hint });
}

/** Returns an ID of a volume's data, which a move keeps. It is empty if the cluster has no such volume. */
export function dataIdOf(view: ClusterView, volume: string): string {
  const { id = "", origin = id } = view.records.volume.get(volume)?.value ?? {};
  return origin;
}
