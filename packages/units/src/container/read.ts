import type { ResourceLimit } from "../keys/resource-limit.js";
import { defined } from "../model/defined.js";
import type { Settings } from "../model/settings.js";
import { readMembership } from "../pod/membership.js";
import type { ContainerSettings, Mount, TmpfsMount } from "../quadlet/types.js";
import type { UnitFile } from "../syntax/tree.js";
import type { ServiceSection, UnitName } from "../types.js";
import { entrypointOf, healthCommandOf } from "./commands.js";
import { readComposeKeys } from "./compose-keys.js";
import { readAttachment } from "./network.js";
import { mountTarget } from "./support.js";
import type { ContainerBind, ContainerHealth, ContainerSection } from "./types.js";
import { keptUser, userNamespaceOf } from "./user-namespace.js";
import { asksForChown, isHostPath, isSet, readVolumes } from "./volumes.js";

/** The time between the stop signal and SIGKILL, as in podman and Docker. */
const STOP_TIMEOUT_MS = 10_000;
const START_TIMEOUT_MS = 90_000;

/** Whether the last value of a [Container] key depends on a template's instance name. */
export function dependsOnInstance(
  name: UnitName,
  files: readonly UnitFile[],
  key: string,
): boolean {
  const value = files.flatMap((file) => file.values("Container", key)).at(-1) ?? "";
  return name.isTemplate && /%[iIfnN]/.test(value.replaceAll("%%", ""));
}

/** Reads [Container] of a unit that has no errors, and adjusts [Service] to it. */
export function readContainer(
  settings: Settings,
  name: UnitName,
  files: readonly UnitFile[],
  service: ServiceSection,
): { readonly container: ContainerSection; readonly service: ServiceSection } {
  const all = settings.all();
  const own: ContainerSettings = all["Container"] ?? {};
  const given = all["Service"] ?? {};
  const killSignal = "KillSignal" in given ? service.killSignal : undefined;
  const mounts = readMounts(own);
  const container: ContainerSection = {
    image: own.Image ?? "",
    imageDependsOnInstance: dependsOnInstance(name, files, "Image"),
    ...defined("pull", own.Pull),
    ...defined("autoUpdate", own.AutoUpdate),
    secrets: own.Secret ?? [],
    ...defined("name", own.ContainerName),
    ...defined("pod", readMembership(own, name)),
    ...readProcess(own),
    ...readNetwork(own),
    ...readAttachment(own, name, files),
    ...mounts,
    ...readComposeKeys(files, mounts.volumes),
    addedCapabilities: own.AddCapability ?? [],
    droppedCapabilities: own.DropCapability ?? [],
    noNewPrivileges: own.NoNewPrivileges ?? true,
    seccomp: own.SeccompProfile !== "unconfined",
    ...defined("userNamespace", userNamespaceOf(own.UserNS)),
    init: own.RunInit ?? false,
    sysctls: withValues(own.Sysctl),
    labels: withValues(own.Label),
    ...(own.LogDriver === "none" && { discardsOutput: true }),
    ...defined("stopSignal", own.StopSignal ?? killSignal),
    ...defined("reloadCommand", own.ReloadCmd),
    ...defined("reloadSignal", own.ReloadSignal),
    ...defined("timeZone", own.Timezone),
    health: readHealthKeys(own),
    startsWhenHealthy: own.Notify === "healthy",
  };
  return { container, service: adjustService(service, own, given) };
}

function withValues(pairs: ContainerSettings["Label"] = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(pairs).map(([key, value]) => [key, value ?? ""]));
}

function readProcess(own: ContainerSettings) {
  const [user, group = own.Group] = (own.User ?? keptUser(own.UserNS))?.split(":") ?? [];
  return {
    ...defined(
      "entrypoint",
      own.Entrypoint === undefined ? undefined : entrypointOf(own.Entrypoint),
    ),
    ...defined("command", own.Exec),
    environment: own.Environment ?? {},
    environmentFiles: own.EnvironmentFile ?? [],
    ...defined("user", user || undefined),
    ...defined("group", group || undefined),
    groups: groupsOf(own.GroupAdd ?? []),
    ...defined("workingDirectory", own.WorkingDir),
  };
}

/** Quadlet passes each line to `--group-add`, which takes a list with commas. */
function groupsOf(lines: readonly string[]): string[] {
  const names = lines.flatMap((line) => line.split(",")).map((name) => name.trim());
  return names.filter((name) => name !== "" && name !== "keep-groups");
}

/** Reads the host name, /etc/hosts and the resolver. */
export function readNetwork(
  own: ContainerSettings,
): Pick<ContainerSection, "hostName" | "hosts" | "dns"> {
  return {
    ...defined("hostName", own.HostName),
    hosts: own.AddHost ?? [],
    dns: { servers: own.DNS ?? [], search: own.DNSSearch ?? [], options: own.DNSOption ?? [] },
  };
}

type Mounts = "binds" | "volumes" | "tmpfs" | "devices" | "readOnly" | "readOnlyTmpfs" | "shmBytes";

/** Reads mounts and devices. */
export function readMounts(own: ContainerSettings): Pick<ContainerSection, Mounts> {
  const paths = (own.Volume ?? [])
    .filter(({ source }) => isHostPath(source))
    .map(
      ({ source = "", destination, options }): ContainerBind => ({
        source,
        destination,
        readOnly: options.includes("ro"),
        ...(options.includes("U") && { chown: true }),
        ...(options.includes("rslave") && { followsHost: true }),
      }),
    );
  const ofType = (type: string): readonly Mount[] =>
    (own.Mount ?? []).filter((mount) => mount.type === type);
  return {
    binds: [...paths, ...ofType("bind").map(bindOf)],
    volumes: readVolumes(own, placeOf),
    tmpfs: [...(own.Tmpfs ?? []), ...ofType("tmpfs").map(tmpfsOf)],
    devices: (own.AddDevice ?? []).map(
      ({ host, container = host, rights = "rw", optional }): ContainerBind => ({
        source: host,
        destination: container,
        readOnly: !rights.includes("w"),
        ...(optional && { optional }),
      }),
    ),
    readOnly: own.ReadOnly ?? false,
    readOnlyTmpfs: own.ReadOnlyTmpfs ?? true,
    ...defined("shmBytes", own.ShmSize),
  };
}

/** Whether a Mount= is read-only. */
export function isReadOnly({ options }: Pick<Mount, "options">): boolean {
  return isSet(options["ro"] ?? options["readonly"]) || !isSet(options["rw"] ?? true);
}

function placeOf(mount: Mount): Omit<ContainerBind, "source"> {
  return {
    destination: mountTarget(mount) ?? "",
    readOnly: isReadOnly(mount),
    ...(asksForChown(mount) && { chown: true }),
  };
}

function bindOf(mount: Mount): ContainerBind {
  return { source: mount.source ?? "", ...placeOf(mount) };
}

function tmpfsOf(mount: Mount): TmpfsMount {
  const options = ["size", "mode"].flatMap((name) => {
    const value = mount.options[`tmpfs-${name}`];
    return value === undefined ? [] : `${name}=${value}`;
  });
  if (isReadOnly(mount)) options.push("ro");
  return { destination: mountTarget(mount) ?? "", options };
}

function readHealthKeys(own: ContainerSettings): ContainerHealth {
  const { HealthCmd, HealthInterval, HealthOnFailure = "none" } = own;
  if (HealthInterval === "disable") return { command: [], restarts: false };
  return {
    ...defined("command", HealthCmd === undefined ? undefined : healthCommandOf(HealthCmd)),
    ...defined("intervalMs", HealthInterval),
    ...defined("timeoutMs", own.HealthTimeout),
    ...defined("startPeriodMs", own.HealthStartPeriod),
    ...defined("retries", own.HealthRetries),
    restarts: HealthOnFailure !== "none",
  };
}

function adjustService(
  service: ServiceSection,
  own: ContainerSettings,
  given: Readonly<Record<string, unknown>>,
): ServiceSection {
  // In Quadlet, Type=notify without Notify= means that the runtime reports the start.
  const waits = own.Notify === true || own.Notify === "healthy";
  const type = given["Type"] === "oneshot" ? "oneshot" : waits ? "notify" : "exec";
  const timeoutStopMs = "TimeoutStopSec" in given ? service.timeoutStopMs : STOP_TIMEOUT_MS;
  return {
    ...service,
    type,
    notifyAccess: own.Notify === true ? "all" : "none",
    killMode: "KillMode" in given ? service.killMode : "mixed",
    ...(type !== "oneshot" &&
      !("TimeoutStartSec" in given) && { timeoutStartMs: START_TIMEOUT_MS }),
    timeoutStopMs: own.StopTimeout === undefined ? timeoutStopMs : stopTimeoutMs(own.StopTimeout),
    ...defined("memoryMaxBytes", lower(own.Memory, service.memoryMaxBytes)),
    ...defined("tasksMax", lower(own.PidsLimit, service.tasksMax)),
    limits: { ...service.limits, ...readUlimits(own) },
  };
}

/** -1 waits forever. 0 kills at once, whereas a service's timeout of 0 means none. */
function stopTimeoutMs(seconds: number): number {
  return seconds < 0 ? Number.POSITIVE_INFINITY : Math.max(1, seconds * 1000);
}

/** For podman, 0 and -1 mean no limit. */
function lower(limit: number | undefined, other: number | undefined): number | undefined {
  return limit === undefined || limit <= 0 ? other : Math.min(limit, other ?? limit);
}

function readUlimits({ Ulimit = [] }: ContainerSettings): Record<string, ResourceLimit> {
  const bound = (value: number): number => (value < 0 ? Number.POSITIVE_INFINITY : value);
  return Object.fromEntries(
    Ulimit.filter((limit) => limit !== "host").map(({ name, soft, hard }) => [
      name.toUpperCase(),
      { soft: bound(soft), hard: bound(hard) },
    ]),
  );
}
