/** Plans what `up` must do for each local path before its containers can mount it. */

import { realpath } from "node:fs/promises";
import { posix } from "node:path";
import type { VolumeInfo } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";
import { isWithin } from "@flotilla/internal";
import { DeployError } from "../errors.js";
import type { ClusterPaths } from "./cluster-conversion.js";
import { type DataUser, hasData, isInEffect, machineNameOf } from "./groups.js";
import { identityOf } from "./linked-paths.js";
import type { PlannedBind } from "./planned-bind.js";

/** Plans the local paths that these services mount, and the directories whose volumes they use. */
export function planBinds(
  cluster: ClusterPaths,
  services: readonly DataUser[],
): Promise<PlannedBind[]> {
  const names = new Set(services.map(({ service }) => service));
  const volumes = new Set(services.flatMap((service) => service.volumes));
  const used = cluster.conversion.binds.filter(
    (bind) =>
      bind.services.some((service) => names.has(service)) ||
      (needsVolume(bind) && volumes.has(bind.volume)),
  );
  return Promise.all(used.map((bind) => planBind(bind, cluster)));
}

function needsVolume({ action, isShared }: BindPlan): boolean {
  return action === "pin" || isShared;
}

async function planBind(bind: BindPlan, cluster: ClusterPaths): Promise<PlannedBind> {
  const { facts, local, copiedVolumes } = cluster;
  const copies = facts.volumes.filter((copy) => copy.name === bind.volume && hasData(copy));
  const volume = copies.find(isInEffect) ?? copies[0];

  if (!needsVolume(bind)) {
    // A pinned copy that becomes a path of this machine takes its data along.
    const wasPinnedHere =
      bind.earlier === "volume" && volume?.machine === local?.id && !volume?.path;
    if (bind.action === "host" && volume && wasPinnedHere) return moveToPath(bind, volume, cluster);
    if (!bind.inPlace || bind.override === undefined) return { ...bind, isNew: false };
    return { ...bind, isNew: false, mountedOn: machineNameOf(bind.override.machine, facts) };
  }
  if (copiedVolumes.has(bind.volume)) return { ...bind, isNew: false, isCopied: true };
  return volume === undefined
    ? planNewVolume(bind, cluster)
    : planExistingVolume(bind, volume, cluster);
}

function planNewVolume(bind: BindPlan, { facts, local, groups }: ClusterPaths): PlannedBind {
  const { override, inPlace, volume } = bind;
  const source = bind.linkTarget ?? bind.source;

  // An override's path has the present files, whichever computer runs this command.
  if (override?.isInEffect) {
    const path = override.machine === local?.id ? source : override.source;
    const machine = machineNameOf(override.machine, facts);
    const linked = { ...bind, isNew: true, machine, linkedPath: path, linksOn: override.machine };
    if (inPlace) return linked;
    if (bind.action === "pin") return { ...linked, relocation: { to: "volume" } };
  }
  if (inPlace) {
    const link = { machine: local?.name, linkedPath: source, linksOn: local?.id };
    return { ...bind, ...link, isNew: true, isAsInDocker: facts.machines.length === 1 };
  }

  const group = groups.find(({ volumes }) => volumes.includes(volume));
  return { ...bind, isNew: true, machine: group?.homes[0]?.machineName };
}

async function planExistingVolume(
  bind: BindPlan,
  volume: VolumeInfo,
  cluster: ClusterPaths,
): Promise<PlannedBind> {
  const { path, machine, machineName } = volume;
  const kept = { ...bind, isNew: false, machine: machineName, linkedPath: path };
  const isHere = path !== undefined && machine === cluster.local?.id;
  const isOwnPath =
    isHere && [bind.source, bind.linkTarget].includes(posix.join(path, bind.subpath ?? ""));
  if (bind.subpath !== undefined) return { ...kept, isAsInDocker: isOwnPath };

  // A setting has changed the treatment.
  if (path === undefined) return bind.inPlace ? moveToPath(bind, volume, cluster) : kept;
  if (bind.setting === "pin") return { ...kept, isNew: true, relocation: { to: "volume" } };
  if (!isHere) return kept;
  if ((await identityOf(path)) !== undefined) return { ...kept, isAsInDocker: isOwnPath };

  // The project directory has moved. Its data keeps the volume's name, and so its backups and checkpoints.
  if (bind.isFile && (await identityOf(bind.source)) === undefined) {
    throw new DeployError(
      "data-conflict",
      `cannot mount ${bind.shown}: the file ${bind.source} is gone`,
      {
        hint: `put it back, or remove its mount from ${bind.services.join(", ")}`,
      },
    );
  }
  return {
    ...kept,
    isNew: true,
    reason: `${path} is gone`,
    linkedPath: bind.source,
    linksOn: machine,
    relinkedUnits: volume.units,
  };
}

/** Plans the move of a pinned copy to its local path. If no container writes to it, the local files count. */
async function moveToPath(
  bind: BindPlan,
  volume: VolumeInfo,
  cluster: ClusterPaths,
): Promise<PlannedBind> {
  const { source: path, shown, isFile, hasContent } = bind;
  const prefer = hasContent && !isWritten(bind, cluster) ? "path" : "volume";

  // The path's present content is set aside, which must not take the Compose file or other mounts along.
  const isProjectDirectory = shown.split("/").every((name) => ["", ".", "..", "~"].includes(name));
  const inner = cluster.conversion.binds.find(
    (other) => other.inPlace && other.volume !== bind.volume && isWithin(other.source, path),
  );
  if (prefer === "volume" && (isProjectDirectory || inner)) {
    const { terms } = cluster.source;
    const content = inner?.shown ?? terms.files;
    const { name } = volume;
    throw new DeployError(
      "data-conflict",
      `cannot move volume ${name} to ${shown}: that would replace ${content}`,
      {
        hint: `run ${terms.down()} and flotilla volume backup ${name} data.tar, and extract the files that you need into ${shown}; then run flotilla volume rm ${name}, and ${terms.deploy} again`,
      },
    );
  }

  // A symbolic link stays, and the data goes to the disk that it leads to.
  const real = await realpath(path).catch(() => path);
  const relocation = { to: "path", path: real, isFile, prefer } as const;
  return { ...bind, isNew: true, machine: volume.machineName, linkedPath: path, relocation };
}

/** Tells whether a service of any profile can write to a path or inside it, or could until now. */
function isWritten(
  { source, shown }: BindPlan,
  { conversion, allMounts = [], paths }: ClusterPaths,
): boolean {
  return (
    conversion.binds.some((other) => other.isWritable && isWithin(other.source, source)) ||
    allMounts.some((mount) => !mount.readOnly && isWithin(mount.source, source)) ||
    paths.mounts.some((mount) => !mount.readOnly && isWithin(mount.shown, shown))
  );
}
