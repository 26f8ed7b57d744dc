import { hostUsersNeed } from "@flotilla/units/internal";
import type { KeyPath } from "../model/project.js";
import { parseDuration } from "../syntax/duration.js";
import { type ServiceContext, sortedEntries } from "./context.js";
import { writeCdiDevices, writeCgroupOptions } from "./devices.js";
import { writeEnvironment } from "./environment.js";
import { sharesOf } from "./shares.js";

/** The largest user or group ID that a container's user namespace has for itself. */
const PRIVATE_ID_MAX = 262_143;

/** Converts the keys that describe the main process. */
export function writeProcess(context: ServiceContext): void {
  const { service, unit, legacy } = context;
  const { entrypoint, command, stop_grace_period: grace } = service;
  if (entrypoint?.length === 0 && !command?.length) {
    unit.refuse(["entrypoint"], "an empty entrypoint needs a command", "add command");
  }
  if (entrypoint) unit.json("Container.Entrypoint", entrypoint, ["entrypoint"]);
  if (command?.length) unit.arguments("Container.Exec", command, ["command"]);
  writeEnvironment(context);
  unit.plain("Container.User", service.user, ["user"]);
  for (const [index, group] of (service.group_add ?? []).entries()) {
    unit.plain("Container.GroupAdd", group, ["group_add", index]);
  }
  unit.plain("Container.WorkingDir", service.working_dir, ["working_dir"]);
  if (service.umask !== undefined) {
    // umask(2) uses only the permission bits.
    unit.raw("Service.UMask", (service.umask & 0o777).toString(8).padStart(4, "0"), ["umask"]);
  }
  if (service.user?.split(":").some((id) => Number(id) > PRIVATE_ID_MAX)) {
    unit.warn(
      ["user"],
      `IDs above ${PRIVATE_ID_MAX} map to host IDs that all containers share`,
      "requested",
    );
  }
  if (service.tty && !legacy) unit.raw("X-Compose.Tty", "true");
  if (service.stdin_open && !legacy) unit.raw("X-Compose.StdinOpen", "true");
  if (service.init) unit.raw("Container.RunInit", "true");
  unit.plain("Container.StopSignal", service.stop_signal?.toUpperCase(), ["stop_signal"]);
  if (grace !== undefined) {
    unit.raw("Container.StopTimeout", Math.ceil(durationMs(grace) / 1_000), ["stop_grace_period"]);
  }
  for (const [name, limit] of sortedEntries(service.ulimits)) {
    const value = typeof limit === "number" ? limit : `${limit.soft ?? 0}:${limit.hard ?? 0}`;
    unit.plain("Container.Ulimit", `${name}=${value}`, ["ulimits", name]);
  }
  for (const [name, value] of sortedEntries(service.sysctls)) {
    unit.words("Container.Sysctl", [`${name}=${value}`], ["sysctls", name]);
  }
}

/** Converts capabilities and the other keys that confine a container. */
export function writeSecurity(context: ServiceContext): void {
  const { service, unit } = context;
  const { privileged, cap_add: added = [], cap_drop: dropped = [], userns_mode: users } = service;
  if (privileged) {
    unit.warn(
      ["privileged"],
      "the container gets all capabilities and the machine's devices; unlike in Docker, /sys/fs/cgroup stays read-only",
      "requested",
    );
    if (context.dialect.format >= 3) unit.raw("X-Compose.Privileged", "true", ["privileged"]);
    unit.raw("Container.AddCapability", "all", ["privileged"]);
  } else {
    if (dropped.length > 0) unit.words("Container.DropCapability", dropped, ["cap_drop"]);
    if (added.length > 0) unit.words("Container.AddCapability", added, ["cap_add"]);
  }
  // The host's user namespace owns the network namespace, so these work only there.
  const managesNetwork = added.some((name) => /^(CAP_)?(NET_ADMIN|NET_RAW|ALL)$/i.test(name));
  const cause = privileged ? "privileged" : managesNetwork ? "cap_add" : "userns_mode";
  if (privileged || managesNetwork || users === "host")
    unit.raw("Container.UserNS", "host", [cause]);
  else if (users !== undefined) unit.refuse(["userns_mode"], "only host is supported");
  if (service.pid === "host") {
    unit.raw("X-Compose.Pid", "host", ["pid"]);
    unit.requires("host-pid", ["pid"]);
  }
  writeCgroupOptions(context);
  const device = writeCdiDevices(context);
  if (!privileged && users !== "host") warnOfHostUsers(context, device);
  let noNewPrivileges = false;
  let seccomp = !privileged;
  for (const [index, option] of (service.security_opt ?? []).entries()) {
    const path = ["security_opt", index];
    if (/^no-new-privileges([:=](true|false))?$/.test(option)) {
      noNewPrivileges = !option.endsWith("false");
    } else if (/^seccomp[:=]unconfined$/.test(option)) seccomp = false;
    else if (/^label[:=]disable$/.test(option)) {
      unit.ignore(path, "containers have no SELinux label");
    } else if (/^apparmor[:=]unconfined$/.test(option)) {
      unit.ignore(path, "the containers' AppArmor profile denies nothing");
    } else {
      const hint = "the options are no-new-privileges and seccomp:unconfined";
      unit.refuse(path, `${JSON.stringify(option)} is not supported`, hint);
    }
  }
  // Docker's default, which images that use sudo rely on.
  if (!noNewPrivileges) unit.raw("Container.NoNewPrivileges", "false");
  if (!seccomp)
    unit.raw("Container.SeccompProfile", "unconfined", [
      privileged ? "privileged" : "security_opt",
    ]);
}

/** Names the key for which the machine will run a container without a user namespace. */
function warnOfHostUsers(context: ServiceContext, device: KeyPath | undefined): void {
  const [path, subject] = capabilityCause(context) ?? resourceCause(context, device) ?? [];
  if (path === undefined) return;
  context.unit.warn(
    path,
    `${subject} needs the machine's user namespace, so the container runs in it, as in Docker; userns_mode: host confirms this`,
    "requested",
  );
}

type Cause = readonly [path: KeyPath, subject: string];

function resourceCause(context: ServiceContext, device: KeyPath | undefined): Cause | undefined {
  const { service } = context;
  const [[, share] = []] = sharesOf(context);
  if (share) return [share, "a share"];
  if (device) return [device, "a CDI device"];
  if (service.device_cgroup_rules?.length) return [["device_cgroup_rules"], "creating devices"];
  const hooks = (["post_start", "pre_stop"] as const).find((key) =>
    service[key]?.some(({ privileged }) => privileged),
  );
  return hooks && [[hooks], "a privileged hook"];
}

function capabilityCause({ service }: ServiceContext): Cause | undefined {
  const { cap_add: addedCapabilities = [], cap_drop: droppedCapabilities = [] } = service;
  const need = hostUsersNeed({
    addedCapabilities,
    droppedCapabilities,
    hasHostNetwork: service.network_mode === "host",
    hasHostPids: service.pid === "host",
  });
  if (need === undefined) return undefined;
  if (need.kind === "capability") return [["cap_add"], need.name];
  return need.kind === "network"
    ? [["network_mode"], "raw access to the machine's network"]
    : [["pid"], "access to the machine's processes"];
}

/** Converts a duration that the loader has validated. An absent one is 0. */
export function durationMs(text: string | undefined): number {
  return text === undefined ? 0 : Math.ceil(parseDuration(text) ?? 0);
}
