import { projectOfBindVolume } from "@flotilla/internal/compose";
import { type DockerDetails, type DockerMount, literal, programOf } from "./details.js";
import { type DockerFields, each, NEVER, timeField } from "./fields.js";
import { hostConfigObject, settingOf, settingsOf } from "./host-config.js";
import { endpointsOf, NO_IPV6 } from "./networks.js";
import { exposedPorts, portsOf } from "./ports.js";

/** Docker has deprecated these fields, and leaves them empty too. */
const UNUSED_NETWORK_SETTINGS: DockerFields = {
  ...each("", "Bridge LinkLocalIPv6Address"),
  ...each(null, "SecondaryIPAddresses SecondaryIPv6Addresses"),
  HairpinMode: false,
  LinkLocalIPv6PrefixLen: 0,
};

/** The fields of `docker inspect` that Flotilla knows. The others are absent. */
export interface ContainerInspection extends DockerFields {
  readonly State: DockerFields & { readonly Health: { readonly Status: string } | undefined };
  readonly Mounts: readonly DockerFields[];
  readonly Config: DockerFields & {
    /** It has the variables that the cluster stores as secrets only if the caller has passed them. */
    readonly Env: readonly string[];
    readonly Labels: Readonly<Record<string, string>>;
    readonly ExposedPorts?: Readonly<Record<string, object>>;
  };
  readonly HostConfig: DockerFields;
  readonly NetworkSettings: {
    readonly Ports: Readonly<Record<string, readonly DockerFields[] | null>>;
    readonly IPAddress: string;
    readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>>;
  };
}

/**
 * Returns the result of `docker inspect`.
 *
 * @example
 * ```ts
 * inspectContainer(details).Config.Labels["com.docker.compose.service"]; // "web"
 * ```
 */
export function inspectContainer(
  details: DockerDetails,
  secretVariables: Readonly<Record<string, string>> = {},
): ContainerInspection {
  const { id, name, digest, unit, state, command } = details;
  const Ports = portMap(details);
  const Networks = endpointsOf(details);
  const bridge = Networks["bridge"];
  const MacAddress = bridge ? bridge["MacAddress"] : "";
  const addresses = {
    ...NO_IPV6,
    ...UNUSED_NETWORK_SETTINGS,
    ...(MacAddress !== undefined && { MacAddress }),
    ...(details.dockerState !== "running" && each("", "SandboxID SandboxKey")),
    EndpointID: bridge?.["EndpointID"] ?? "",
    IPAddress: bridge?.IPAddress ?? "",
    Gateway: bridge?.["Gateway"] ?? "",
    IPPrefixLen: bridge?.["IPPrefixLen"] ?? 0,
  };
  return {
    Id: id,
    Name: `/${name}`,
    ...timeField("Created", state?.container?.loadedAt),
    Path: command[0] ?? "",
    Args: command.slice(1),
    Image: digest,
    Platform: "linux",
    Driver: "overlay2",
    GraphDriver: { Data: {}, Name: "overlay2" },
    // No file has its log in Docker's format, and it has no SELinux labels.
    ...each("", "LogPath MountLabel ProcessLabel"),
    State: stateObject(details),
    RestartCount: restartCountOf(details),
    Mounts: [...details.mounts, ...fileMounts(details)].map((mount) => mountObject(mount, details)),
    Config: configObject(details, secretVariables),
    HostConfig: { ...hostConfigObject(details), PortBindings: portBindings(details, Ports) },
    NetworkSettings: { ...addresses, Ports, Networks },
    Flotilla: { Unit: unit.name, Machine: state?.machine },
  };
}

/** Like systemd, a unit also counts the restart that its start limit has refused. Docker does not. */
function restartCountOf(details: DockerDetails): number {
  const restarts = details.state?.restarts ?? 0;
  if (settingOf(details, "StartLimitIntervalSec") !== "infinity") return restarts;
  const starts = Number(settingOf(details, "StartLimitBurst"));
  return starts > 0 ? Math.min(restarts, starts - 1) : restarts;
}

function stateObject(details: DockerDetails): ContainerInspection["State"] {
  const { dockerState: Status, state, status, health, exitCode, startedAt, finishedAt } = details;
  const Restarting = Status === "restarting";
  const OOMKilled = wasOomKilled(details);
  const mayHaveFailedToStart =
    status === "failed" && (Status === "created" || exitCode === undefined);
  return {
    Status,
    Running: Status === "running" || Restarting,
    Paused: false,
    Restarting,
    ...(OOMKilled !== undefined && { OOMKilled }),
    Dead: false,
    Pid: state?.mainPid ?? 0,
    ExitCode: exitCode ?? Number(status === "failed"),
    ...(!mayHaveFailedToStart && { Error: "" }),
    ...(Status === "running" && { FinishedAt: NEVER }),
    ...(Status === "created" && { StartedAt: NEVER, FinishedAt: NEVER }),
    ...timeField("StartedAt", startedAt),
    ...timeField("FinishedAt", state?.container?.finishedAt ?? finishedAt),
    Health: health && { Status: health },
  };
}

/** Tells whether the kernel has killed a process of the latest run, or undefined if its machine does not know. */
function wasOomKilled({ state, dockerState }: DockerDetails): boolean | undefined {
  if (dockerState === "created") return false;
  const { oomKilledAt, startedAt } = state?.container ?? {};
  if (oomKilledAt === undefined || startedAt === undefined) return undefined;
  return oomKilledAt >= startedAt;
}

function configObject(
  details: DockerDetails,
  secretVariables: Readonly<Record<string, string>>,
): ContainerInspection["Config"] {
  const { section, config, imageName, labels } = details;
  const variables = new Map((config.Env ?? []).map((line) => [line.replace(/=.*/s, ""), line]));
  for (const [name, value] of Object.entries(section.environment)) {
    if (value !== undefined) variables.set(name, `${name}=${literal(value)}`);
  }
  for (const [name, value] of Object.entries(secretVariables)) {
    variables.set(name, `${name}=${value}`);
  }

  const { entrypoint: Entrypoint, command: Cmd } = programOf(details);
  const ports = exposedPorts(details).map((port) => [port, {}]);
  const OpenStdin = settingOf(details, "StdinOpen") === "true";
  const anonymous = details.mounts.filter(({ kind }) => kind === "anonymous");
  const volumes = {
    ...config.Volumes,
    ...Object.fromEntries(anonymous.map(({ destination }) => [destination, {}])),
  };
  // Compose attaches the output of every service. A `run` without `-d` also attaches its input.
  const isService = details.project !== undefined && !details.isOneOff;
  const isAttachedRun = !isService && settingOf(details, "Type") === "oneshot";
  return {
    User: section.user ? [section.user, section.group ?? []].flat().join(":") : (config.User ?? ""),
    ExposedPorts: Object.fromEntries(ports),
    Tty: settingOf(details, "Tty") === "true",
    OpenStdin,
    ...each(isAttachedRun && OpenStdin, "AttachStdin StdinOnce"),
    ...each(isService || isAttachedRun, "AttachStdout AttachStderr"),
    Volumes: Object.keys(volumes).length > 0 ? volumes : null,
    Env: [...variables.values()],
    Cmd,
    Image: imageName,
    WorkingDir: section.workingDirectory ?? config.WorkingDir ?? "",
    Entrypoint,
    Labels: labels,
    Domainname: "",
    OnBuild: null,
  };
}

/** Returns the ports that a container has, or those that it asks for if it does not run. */
function portBindings(
  { dockerState, section }: DockerDetails,
  ports: ContainerInspection["NetworkSettings"]["Ports"],
): DockerFields {
  if (dockerState !== "running") return requestedBindings(section);
  const published = Object.entries(ports).flatMap(([port, bindings]) => {
    // One entry of the file opens a port over both IPv4 and IPv6.
    const requested = bindings?.filter(({ HostIp }, index) => index === 0 || HostIp !== "::");
    return requested ? [[port, requested]] : [];
  });
  return Object.fromEntries(published);
}

function requestedBindings({ publishedPorts }: DockerDetails["section"]): DockerFields {
  const bindings: Record<string, DockerFields[]> = {};
  for (const { ip: HostIp = "", host, container, protocol } of publishedPorts) {
    // The machine chooses one port of a range for a single port of the container.
    const isChoice =
      host !== undefined && host.last > host.first && container.last === container.first;
    for (let port = container.first; port <= container.last; port++) {
      const fixed = host ? `${host.first + port - container.first}` : "";
      const HostPort = isChoice ? `${host.first}-${host.last}` : fixed;
      const key = `${port}/${protocol}`;
      bindings[key] = [...(bindings[key] ?? []), { HostIp, HostPort }];
    }
  }
  return bindings;
}

/** Traefik takes a container's only port from here, so one that is not published is listed as null. */
function portMap(details: DockerDetails): ContainerInspection["NetworkSettings"]["Ports"] {
  const ports: Record<string, DockerFields[] | null> = {};
  for (const { IP, PrivatePort, PublicPort, Type } of portsOf(details)) {
    const key = `${PrivatePort}/${Type}`;
    const binding = { HostIp: IP, HostPort: `${PublicPort}` };
    ports[key] = PublicPort === undefined ? null : [...(ports[key] ?? []), binding];
  }
  return ports;
}

/** Secrets, configs and single uploaded files are bind mounts in Docker. */
function fileMounts({ files = [] }: DockerDetails): DockerMount[] {
  return files.flatMap(({ options: { type = "mount", target } }): DockerMount | [] => {
    if (type !== "mount" || typeof target !== "string") return [];
    return { kind: "upload", source: undefined, destination: target, readOnly: true };
  });
}

function originOf({ kind, source, path, subpath }: DockerMount): DockerFields {
  if (kind === "bind") return { Type: "bind", Name: "", Source: source };
  if (kind === "upload") return { Type: "bind", Name: "" };

  const place = path && { Source: subpath ? `${path}/${subpath}` : path };
  // A volume tracks the data of a project's local path, but Docker's commands do not list it.
  if (source && projectOfBindVolume(source)) return { Type: "bind", Name: source, ...place };
  return { Type: "volume", ...(source && { Name: source }), ...place, Driver: "local" };
}

function mountObject(mount: DockerMount, details: DockerDetails): DockerFields {
  const { destination, readOnly } = mount;
  const origin = originOf(mount);
  const ofBind = settingsOf(details, "Follow").includes(destination) ? "rslave" : "rprivate";
  return {
    ...origin,
    Destination: destination,
    Mode: readOnly ? "ro" : "rw",
    RW: !readOnly,
    Propagation: origin["Type"] === "bind" ? ofBind : "",
  };
}
