import { isDockerSocket } from "@flotilla/units/internal";
import { isWindowsPath } from "../local-path.js";
import type { Binds } from "./binds.js";
import type { MountProblem } from "./diagnostics.js";
import type { MountsByService, RequestedMount } from "./inputs.js";
import { ancestorsOf, usesBySource } from "./local-paths.js";
import type { HostForm } from "./planned-mount.js";
import type { HostPath } from "./types.js";

/** Paths that every machine has its own version of. Writing to them ties a unit to no machine. */
const SYSTEM_PATH =
  /^\/(dev|proc|sys|(var\/)?run|lib\/modules|etc\/(localtime|timezone))(\/|$)|^\/tmp$/;

/** The kernel provides these, and a directory in place of Docker's socket would keep Docker from starting. */
const NEVER_CREATED = /^\/(proc|sys|tmp$|dev$)|\/docker\.sock$/;

/** Parts of the operating system. A container that only reads them can use any machine's. */
const SYSTEM_FILES =
  /^\/(|etc|var\/log|etc\/(passwd|group|hosts|hostname|machine-id|os-release|resolv\.conf)|(usr|lib|etc\/ssl\/certs)(\/.*)?)$/;

/** The group of each mounted path of the machines that may hold data. */
export type HostPaths = ReadonlyMap<string, HostPath>;

/** One service's mount of a path of the machines. */
interface HostMount {
  readonly service: string;
  readonly source: string;
  readonly readOnly: boolean;
}

/** Groups the machines' paths that services are to mount. */
export function planHostPaths(services: MountsByService, { plans }: Binds): HostPaths {
  const uses = [...usesBySource(services)]
    .filter(([source]) => (plans.get(source)?.action ?? "host") === "host")
    .flatMap(([source, all]) =>
      all.map(({ service, mount }) => ({ service, source, readOnly: mount.readOnly })),
    );
  return byOutermostPath(uses);
}

/** Groups mounts of the machines' paths by the outermost path, and leaves out those that hold no data. */
export function byOutermostPath(uses: readonly HostMount[]): HostPaths {
  const groups = new Map<string, { path: string; services: string[]; isWritable: boolean }>();
  const bySource = new Map<string, HostMount[]>();
  for (const use of uses) if (!bySource.get(use.source)?.push(use)) bySource.set(use.source, [use]);
  for (const [path, all] of [...bySource].sort(([a], [b]) => a.length - b.length)) {
    const isWritable = all.some(({ readOnly }) => !readOnly);
    if (SYSTEM_PATH.test(path) || (!isWritable && SYSTEM_FILES.test(path))) continue;
    const outer = ancestorsOf(path).find((one) => groups.has(one));
    const group = groups.get(outer ?? "") ?? { path, services: [], isWritable };
    for (const { service } of all) group.services.push(service);
    group.isWritable ||= isWritable;
    groups.set(path, group);
  }
  for (const group of new Set(groups.values())) group.services = [...new Set(group.services)];
  return groups;
}

/** Returns the form of a mount of the machine's path. `format` is that of the unit. */
export function hostForm(
  path: string,
  { mayCreate }: RequestedMount,
  format: number,
  report: (problem: MountProblem) => void,
): HostForm | undefined {
  if (isWindowsPath(path)) {
    report({ code: "windows-path", path });
    return undefined;
  }
  if (path.endsWith("/docker.sock") && !isDockerSocket(path)) {
    report({ code: "foreign-docker-socket" });
  }
  const mustExist = SYSTEM_PATH.test(path) && (NEVER_CREATED.test(path) || format < 3);
  return { type: "host", path, isCreated: mayCreate && !mustExist };
}

/** Returns the problem of a mount that gives a container all devices of its machine. */
export function checkDevices(source: string, target: string): MountProblem | undefined {
  const isDevices = [source, target].every((path) => /^\/dev\/?$/.test(path));
  return isDevices ? { code: "static-devices" } : undefined;
}
