import { posix } from "node:path";
import type { ContainerShare } from "@flotilla/units";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { absolute } from "../mounts/local-paths.js";
import type { ServiceContext } from "./context.js";
import { type Storage, storageOf } from "./driver-options.js";
import { writeCredential } from "./secrets.js";

/** The options of CIFS that hold a password. */
const PASSWORD = /(?:^|,)\s*pass(?:word2?)?=/i;

/** Returns the mounts of a service that are NFS or CIFS shares. */
export function sharesOf({ project, name, mounts }: ServiceContext): [Mount, KeyPath, Storage][] {
  return (mounts.get(name) ?? []).flatMap(([mount, path]): [Mount, KeyPath, Storage][] => {
    const storage = mount.type === "volume" && storageOf(project.volumes[mount.source ?? ""]);
    return storage && storage.kind === "share" ? [[mount, path, storage]] : [];
  });
}

/** Mounts a share. It is no volume of the cluster, so it ties the service to no machine. */
export function writeShare(
  context: ServiceContext,
  { type, device, options, isReadOnly }: Storage,
  mount: Mount,
  path: KeyPath,
): void {
  const { project, unit } = context;
  const key = mount.source ?? "";
  const { nocopy, subpath = "" } = mount.volume ?? {};
  const part = posix.normalize(subpath).replace(/^\.\/?$|(?<=.)\/$/, "");
  const share: ContainerShare = {
    name: project.volumes[key]?.name ?? key,
    destination: absolute(mount.target),
    type,
    device,
    // A password may have commas, so it cannot be told apart from the options after it.
    ...(PASSWORD.test(options)
      ? { credential: writeCredential(context, `volume.${key}`, `volume ${key}`, options, path) }
      : options !== "" && { options }),
    ...((isReadOnly || mount.read_only) && { readOnly: true }),
    ...(part === "" ? !nocopy && { copy: true } : { subpath: part }),
  };
  unit.composeValue("X-Compose.Share", share, path);
  unit.requires("volume-options", path);
  refusePolicies(context, mount, path);
}

/** Flotilla copies neither a share nor a tmpfs, so only the settings that say so are valid. */
export function refusePolicies(
  { project, name, report }: ServiceContext,
  mount: Mount,
  path: KeyPath,
): void {
  const key = mount.source ?? "";
  const sections: [unknown, KeyPath][] = [
    [project.volumes[key]?.["x-flotilla"], ["volumes", key]],
    [mount["x-flotilla"], ["services", name, ...path]],
  ];
  for (const [section, at] of sections) {
    for (const [setting, value] of Object.entries(section ?? {})) {
      if (`${value}` === "false") continue;
      const message = "a share or tmpfs has no backups, checkpoints, snapshots or standby";
      report.refuse([...at, "x-flotilla", setting], message, "remove it, or use a plain volume");
    }
  }
}

/**
 * Makes a partitioned machine stop a service that writes to a share, before the cluster starts it
 * elsewhere. A service that cannot fail over keeps running. Any service can tie its pod to a machine, so
 * call it after the mounts and the placement of `all` services are written.
 */
export function writeFencing(context: ServiceContext, all: readonly ServiceContext[]): void {
  const written = sharesOf(context).find(([mount, , one]) => !mount.read_only && !one.isReadOnly);
  if (written && !staysPut(context, all))
    context.unit.raw("X-Flotilla.WhenCutOff", "stop", written[1]);
}

function staysPut(context: ServiceContext, all: readonly ServiceContext[]): boolean {
  const { mode, pod, unit } = context;
  const placed = pod ?? unit;
  const machines = placed.values("X-Flotilla.Machine").flatMap((names) => names.split(/\s+/));
  const hasVolume = ({ needs }: ServiceContext): boolean =>
    needs.volumes.size > 0 || needs.externals.some(({ kind }) => kind === "volume");
  return (
    mode === "global" ||
    context.oneOff?.machine !== undefined ||
    (pod ? all.filter((one) => one.pod === pod) : [context]).some(hasVolume) ||
    placed.values("X-Flotilla.Sticky").at(-1) === "yes" ||
    new Set(machines).size === 1
  );
}
