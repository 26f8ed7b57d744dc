import { resolve } from "../local-path.js";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { writeHome, writeHostPath } from "../mounts/host-paths.js";
import { writeVolume } from "../mounts/lines.js";
import { overriddenUpload } from "../mounts/overridden-upload.js";
import { writeDeployedUpload, writeUpload } from "../mounts/upload-mounts.js";
import type { ServiceContext } from "./context.js";
import { absolute } from "./deployed.js";
import { writeDeviceNodes } from "./devices.js";
import { isPopulated, type Storage, storageOf } from "./driver-options.js";
import { bindVolumePrefix } from "./names.js";
import { refusePolicies, writeShare } from "./shares.js";
import type { BindPlan } from "./types.js";
import { type MountedData, policyLines, writePolicy } from "./volume-policy.js";

/** Converts `volumes`, `volumes_from`, `tmpfs`, `devices` and the root's settings. */
export async function writeMounts(context: ServiceContext): Promise<void> {
  const { name, service, binds, legacy, unit } = context;
  const overlays = legacy ? [] : (binds.overlays.get(name) ?? []);
  const mounts = [...(context.mounts.get(name) ?? []), ...overlays];
  const targets = mounts.map(([{ target }]) => target);
  const ofHost: Mount[] = [];
  const data = mounts.flatMap(([mount, path]) => mountedData(context, mount, path) ?? []);
  const policies = policyLines(context, data);
  for (const [mount, path] of mounts) {
    const { plan, storage } = sourceOf(context, mount);
    if (storage !== undefined) {
      (storage.kind === "share" ? writeShare : writeMemoryVolume)(context, storage, mount, path);
      continue;
    }
    const overridden = plan?.inPlace && overriddenUpload(context, name, mount, plan);
    if (overridden) writeDeployedUpload(context, overridden, mount, targets, path);
    else if (mount.type === "volume") writeNamed(context, mount, path);
    else if (mount.type === "tmpfs") writeTmpfs(context, mount, path);
    else if (mount.type !== "bind") unit.refuse(path, `the type ${mount.type} is not supported`);
    else if (plan?.action === "pin" || plan?.isShared) writeBindVolume(context, plan, mount, path);
    else if (plan?.action === "upload") await writeUpload(context, plan, mount, targets, path);
    else {
      writeHostPath(context, mount, path);
      ofHost.push(mount);
    }
    // Deployed units have it here, among the lines of uploads. Another order would restart them.
    const policy = policies.find((one) => one.mount === mount && !one.isLate);
    if (policy !== undefined) writePolicy(context, policy);
  }
  for (const policy of policies.filter(({ isLate }) => isLate)) writePolicy(context, policy);
  writeHome(context, ofHost);
  warnOfLeftVolumes(context);
  for (const [index, entry] of (service.tmpfs ?? []).entries()) {
    unit.plain("Container.Tmpfs", entry, ["tmpfs", index]);
  }
  writeDeviceNodes(context);
  if (service.read_only) unit.raw("Container.ReadOnly", "true");
  unit.plain("Container.ShmSize", service.shm_size, ["shm_size"]);
}

/** Returns the plan of a bind mount, or the storage of a volume with driver options. */
function sourceOf(
  { project, binds }: ServiceContext,
  { type, source = "" }: Mount,
): { readonly plan: BindPlan | undefined; readonly storage: Storage | undefined } {
  return {
    plan: type === "bind" ? binds.plans.get(resolve(source)) : undefined,
    storage: storageOf(type === "volume" ? project.volumes[source] : undefined),
  };
}

/** Returns undefined for a share or a volume in memory, which can have no policy. */
function mountedData(
  context: ServiceContext,
  mount: Mount,
  path: KeyPath,
): MountedData | undefined {
  const { plan, storage } = sourceOf(context, mount);
  if (storage !== undefined) return undefined;
  const subpath = (plan ?? mount.volume)?.subpath || undefined;
  return { volume: dataOf(context, mount, plan), subpath, mount, path };
}

/** Returns the volume or the machine's path that holds a mount's data, if it has a name. */
function dataOf({ project }: ServiceContext, mount: Mount, plan?: BindPlan): string | undefined {
  if (mount.type === "volume") return project.volumes[mount.source ?? ""]?.name;
  if (plan?.action === "pin" || plan?.isShared) return plan.volume;
  return mount.type === "bind" && plan?.action !== "upload"
    ? resolve(mount.source ?? "")
    : undefined;
}

function writeNamed({ project, unit, needs }: ServiceContext, mount: Mount, path: KeyPath): void {
  const { source, volume: options = {} } = mount;
  const { name, external } = (source && project.volumes[source]) || {};
  writeVolume(unit, name, mount, options, path);
  if (source === undefined || name === undefined) return;
  if (!external) needs.volumes.add(name);
  else
    needs.externals.push({ kind: "volume", name, location: project.locate(["volumes", source]) });
}

/** A volume of type tmpfs is on one machine like any other, so that its services share it. */
function writeMemoryVolume(
  context: ServiceContext,
  { options }: Storage,
  mount: Mount,
  path: KeyPath,
): void {
  const { unit } = context;
  writeNamed(context, mount, path);
  unit.composeValue("X-Compose.Tmpfs", { destination: absolute(mount.target), options }, path);
  unit.requires("volume-options", path);
  refusePolicies(context, mount, path);
}

function writeTmpfs({ unit }: ServiceContext, mount: Mount, path: KeyPath): void {
  const { size, mode } = mount.tmpfs ?? {};
  const options = [
    size && `size=${size}`,
    mode && `mode=${mode.toString(8)}`,
    mount.read_only && "ro",
  ];
  const text = [mount.target, options.filter(Boolean).join(",")].filter(Boolean).join(":");
  unit.plain("Container.Tmpfs", text, path);
}

function writeBindVolume(
  { unit, needs, legacy }: ServiceContext,
  { volume, subpath, isFile, hasContent }: BindPlan,
  mount: Mount,
  path: KeyPath,
): void {
  const part = subpath || (isFile ? "content" : undefined);
  // Docker never copies the image's files to a bind mount.
  const nocopy = !isPopulated(mount) && (hasContent || !legacy);
  writeVolume(unit, volume, mount, { subpath: part, nocopy }, path);
  needs.volumes.add(volume);
}

/** Names the volumes whose data a deployed service will no longer see, although it has not left the file. */
function warnOfLeftVolumes(context: ServiceContext): void {
  const { project, name, options, deployed, needs, unit } = context;
  const mounts = [...(deployed.get(name)?.mounts.values() ?? [])];
  const replaced = Object.values(project.volumes).flatMap((one) =>
    storageOf(one) ? one.name : [],
  );
  const left = [...new Set(mounts.map(({ source }) => source))]
    .filter(
      (source) => source.startsWith(bindVolumePrefix(project.name)) || replaced.includes(source),
    )
    .filter((source) => !needs.volumes.has(source) && !options.linkedVolumes?.has(source));
  const kept = left.filter((one) => !needs.externals.some(({ name }) => name === one)).join(" ");
  if (kept === "") return;
  unit.warn(
    ["volumes"],
    `it no longer sees what was written to ${kept}; that data stays until flotilla volume rm ${kept}`,
  );
}
