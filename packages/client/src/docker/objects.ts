import { projectOfBindVolume } from "@flotilla/internal/compose";
import { type DockerDetails, type DockerMount, literal, programOf } from "./details.js";
import { type DockerFields, each, timeField } from "./fields.js";
import { hostConfigObject, settingOf } from "./host-config.js";
import { endpointsOf, NO_IPV6 } from "./networks.js";
import { exposedPorts, portsOf } from "./ports.js";

/** Go's zero time, which stands for an event that has not happened. */
const NEVER = "0001-01-01T00:00:00Z";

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
  const addresses = {
    ...NO_IPV6,
    ...UNUSED_NETWORK_SETTINGS,
    ...(!bridge?.IPAddress && { MacAddress: "" }),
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
    GraphDriver: { Name: "overlay2" },
    // No file has its log in Docker's format, and it has no SELinux labels.
    ...each("", "LogPath MountLabel ProcessLabel"),
    State: stateObject(details),
    RestartCount: state?.restarts ?? 0,
    Mounts: [...details.mounts, ...fileMounts(details)].map(mountObject),
    Config: configObject(details, secretVariables),
    HostConfig: { ...hostConfigObject(details), ...portBindings(details, Ports) },
    NetworkSettings: { ...addresses, Ports, Networks },
    Flotilla: { Unit: unit.name, Machine: state?.machine },
  };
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
  const hasVolumes = "Volumes" in config && Boolean(config.Volumes);
  const hasAnonymous = details.mounts.some(({ kind }) => kind === "anonymous");
  return {
    User: section.user ? [section.user, section.group ?? []].flat().join(":") : (config.User ?? ""),
    ExposedPorts: Object.fromEntries(ports),
    Tty: settingOf(details, "Tty") === "true",
    OpenStdin,
    ...(!OpenStdin && each(false, "AttachStdin StdinOnce")),
    ...(!hasVolumes && !hasAnonymous && { Volumes: null }),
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

/** The ports of the machine are known only while the container runs. */
function portBindings(
  { dockerState, section }: DockerDetails,
  ports: ContainerInspection["NetworkSettings"]["Ports"],
): DockerFields {
  if (dockerState !== "running" && section.publishedPorts.length > 0) return {};
  const published = Object.entries(ports).flatMap(([port, bindings]) => {
    // One entry of the file opens a port over both IPv4 and IPv6.
    const requested = bindings?.filter(({ HostIp }, index) => index === 0 || HostIp !== "::");
    return requested ? [[port, requested]] : [];
  });
  return { PortBindings: Object.fromEntries(published) };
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

/** Only a path of the machine has a `Source`. Flotilla's own directories may be on any machine. */
function originOf({ kind, source }: DockerMount): DockerFields {
  if (kind === "bind") return { Type: "bind", Name: "", Source: source };
  if (kind === "upload") return { Type: "bind", Name: "" };
  // A volume tracks the data of a project's local path, but Docker's commands do not list it.
  if (source && projectOfBindVolume(source)) return { Type: "bind", Name: source };
  return { Type: "volume", ...(source && { Name: source }), Driver: "local", Propagation: "" };
}

function mountObject(mount: DockerMount): DockerFields {
  const { destination, readOnly } = mount;
  return {
    ...originOf(mount),
    Destination: destination,
    Mode: readOnly ? "ro" : "rw",
    RW: !readOnly,
  };
}
