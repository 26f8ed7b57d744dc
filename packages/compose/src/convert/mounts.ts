import { posix } from "node:path";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { mayCreate } from "./binds.js";
import type { ServiceContext } from "./context.js";
import { writeUpload } from "./upload-mounts.js";
import { writeVolume } from "./volume-line.js";

/** Paths that every machine has its own version of. Writing to them ties a unit to no machine. */
const SYSTEM_PATH =
  /^\/(dev|proc|sys|tmp|(var\/)?run|lib\/modules|etc\/(localtime|timezone))(\/|$)/;

/** Converts `volumes`, `volumes_from`, `tmpfs`, `devices` and the root's settings. */
export async function writeMounts(context: ServiceContext): Promise<void> {
  const { service, binds, unit } = context;
  const mounts = context.mounts.get(context.name) ?? [];
  const targets = mounts.map(([{ target }]) => target);
  let isSticky = false;
  for (const [mount, path] of mounts) {
    const plan = mount.type === "bind" ? binds.get(posix.resolve(mount.source ?? "")) : undefined;
    if (mount.type === "volume") writeNamed(context, mount, path);
    else if (mount.type === "tmpfs") writeTmpfs(context, mount, path);
    else if (mount.type !== "bind") unit.refuse(path, `the type ${mount.type} is not supported`);
    else if (plan?.action === "upload") await writeUpload(context, plan, mount, targets, path);
    else if (plan?.action === "pin") {
      const subpath = plan.isFile ? "content" : undefined;
      writeVolume(unit, plan.volume, mount, { subpath, nocopy: plan.hasContent }, path);
      context.needs.volumes.add(plan.volume);
    } else isSticky = writeHostPath(context, mount, path) || isSticky;
  }
  const { sticky = isSticky || undefined } = context.extension;
  if (sticky !== undefined && context.mode !== "global") {
    unit.raw("X-Flotilla.Sticky", sticky ? "yes" : "no");
  }
  for (const [index, entry] of (service.tmpfs ?? []).entries()) {
    unit.plain("Container.Tmpfs", entry, ["tmpfs", index]);
  }
  for (const [index, { source, target, permissions }] of (service.devices ?? []).entries()) {
    const text = [source, target || source, permissions || "rwm"].join(":");
    unit.words("Container.AddDevice", [text], ["devices", index]);
  }
  if (service.read_only) unit.raw("Container.ReadOnly", "true");
  unit.plain("Container.ShmSize", service.shm_size, ["shm_size"]);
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

/** Returns true if the container may keep data in the path. */
function writeHostPath({ unit }: ServiceContext, mount: Mount, path: KeyPath): boolean {
  const source = posix.resolve(mount.source ?? "");
  const { propagation = "rprivate", recursive = "enabled" } = mount.bind ?? {};
  if (!/^r?private$/.test(propagation)) {
    unit.warn(path, `${propagation} is ignored: later mounts below ${source} are not propagated`);
  }
  if (recursive !== "enabled") unit.refuse([...path, "bind", "recursive"], "not supported");
  if (source.endsWith("/docker.sock")) {
    unit.warn(path, "the machine must run Docker, whose API does not show Flotilla's containers");
  }
  writeVolume(unit, source, mount, {}, path);
  if (SYSTEM_PATH.test(source) && !source.startsWith("/tmp/")) return false;
  if (mayCreate(mount)) {
    const command = ["/bin/sh", "-c", 'test -e "$0" || mkdir -p "$0"', source];
    unit.arguments("Service.ExecStartPre", command, path);
  }
  return !mount.read_only;
}
