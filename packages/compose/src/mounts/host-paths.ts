import { posix } from "node:path";
import { isDockerSocket } from "@flotilla/units";
import type { ServiceContext } from "../convert/context.js";
import { readDeployed } from "../convert/deployed.js";
import { isPopulated } from "../convert/driver-options.js";
import { needsOwnMachine } from "../convert/placement.js";
import type { ServiceMounts } from "../convert/service-mounts.js";
import type { HostPath } from "../convert/types.js";
import type { UnitWriter } from "../convert/unit-writer.js";
import { isWindowsPath, resolve } from "../local-path.js";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { type Binds, mayCreate } from "./binds.js";
import { writeVolume } from "./lines.js";
import { ancestorsOf, usesBySource } from "./local-paths.js";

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
export function planHostPaths(mounts: ServiceMounts, { plans }: Binds): HostPaths {
  const uses = [...usesBySource(mounts)]
    .filter(([source]) => (plans.get(source)?.action ?? "host") === "host")
    .flatMap(([source, all]) =>
      all.map(({ service, mount }) => ({ service, source, readOnly: !!mount.read_only })),
    );
  return byOutermostPath(uses);
}

/** Returns the paths of the machines that these files of containers mount, and that may hold data. */
export function hostPathsOf(
  files: readonly { readonly unit: string; readonly content: string }[],
): HostPath[] {
  // Most files mount no path, and need not be parsed.
  const mounting = files.filter(({ content }) => /^(Volume=\/|Mount=)/m.test(content));
  const services = readDeployed(new Map(mounting.map(({ unit, content }) => [unit, content])));
  const uses = [...services].flatMap(([service, { mounts }]) =>
    [...mounts.values()].flatMap((mount) => (mount.kind === "host" ? { ...mount, service } : [])),
  );
  return [...new Set(byOutermostPath(uses).values())];
}

function byOutermostPath(uses: readonly HostMount[]): HostPaths {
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

/** Mounts a path of the machine. */
export function writeHostPath(
  { dialect, unit }: ServiceContext,
  mount: Mount,
  path: KeyPath,
): void {
  const source = resolve(mount.source ?? "");
  if (isWindowsPath(source)) {
    unit.refuse(path, `no machine has the path ${source}`, "give the machine's absolute path");
    return;
  }
  const { propagation = "rprivate", recursive = "enabled" } = mount.bind ?? {};
  if (!/^r?private$/.test(propagation) && dialect.format >= 3) {
    unit.plain("X-Compose.Follow", posix.resolve("/", mount.target), path);
  }
  if (/^r?shared$/.test(propagation)) {
    const message = `${propagation} acts as rslave: the container's mounts below ${source} do not reach the machine`;
    unit.warn(path, message);
  }
  if (recursive !== "enabled") unit.refuse([...path, "bind", "recursive"], "not supported");
  if (source.endsWith("/docker.sock") && !isDockerSocket(source)) {
    const instead = "mount /var/run/docker.sock to see Flotilla's containers";
    unit.warn(path, `the machine must run Docker with its socket at this path; ${instead}`);
  }
  writeVolume(unit, source, mount, {}, path);
  if (isPopulated(mount)) {
    unit.plain("X-Compose.Populate", posix.resolve("/", mount.target), path);
    unit.requires("volume-options", path);
  }
  const mustExist = SYSTEM_PATH.test(source) && (NEVER_CREATED.test(source) || dialect.format < 3);
  if (!mustExist && mayCreate(mount)) writeCreateDirectory(unit, source, path);
}

/** Makes a missing path of the machine a directory before each start, as Docker does. */
export function writeCreateDirectory(unit: UnitWriter, source: string, path: KeyPath): void {
  const command = ["/bin/sh", "-c", 'test -e "$0" || mkdir -p "$0"', source];
  unit.arguments("Service.ExecStartPre", command, path);
}

/**
 * Keeps a service with the data in its machine's paths. Home= tells the cluster which machine to choose
 * at first: that of the services that share a path, or else the one with this ID.
 */
export function writeHome(context: ServiceContext, mounts: readonly Mount[]): void {
  const { name, extension, mode, replicas, hostPaths, deployed, options, legacy, unit } = context;
  if (mode === "global") return;
  const groupOf = ({ source = "" }: Mount) => hostPaths.get(resolve(source));
  const own = mounts.filter((mount) => groupOf(mount) !== undefined);
  const isApart = needsOwnMachine(context) && (replicas > 1 || extension.autoscale !== undefined);
  const before = deployed.get(name);
  const hadHostPath = [...(before?.mounts.values() ?? [])].some(
    ({ kind, source }) => kind === "host" && hostPaths.has(source),
  );
  const here = !hadHostPath && options.localMachine?.canRun(name) && options.localMachine.id;
  const seesWrites = own.some((mount) => groupOf(mount)?.isWritable);
  const home =
    legacy || isApart || own.length === 0 || extension.sticky === false
      ? undefined
      : (before?.home ?? (here || (seesWrites ? "any" : undefined)));
  const isTied = home !== undefined || own.some((mount) => !mount.read_only);
  const { sticky = isTied || undefined } = extension;
  // The command that creates a one-off chooses its machine.
  if (sticky !== undefined && !context.oneOff) unit.raw("X-Flotilla.Sticky", sticky ? "yes" : "no");
  if (home !== undefined) unit.raw("X-Compose.Home", home);
}
