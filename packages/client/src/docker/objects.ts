import { type DockerDetails, type DockerMount, literal, programOf } from "./details.js";
import { exposedPorts, portsOf } from "./ports.js";

type Fields = Readonly<Record<string, unknown>>;

/** The fields of `docker inspect` that Flotilla knows. A time that it does not know is absent. */
export interface ContainerInspection extends Fields {
  readonly State: Fields & { readonly Health: { readonly Status: string } | undefined };
  readonly Mounts: readonly Fields[];
  readonly Config: Fields & {
    /** It lacks the variables that the cluster stores as secrets. */
    readonly Env: readonly string[];
    readonly Labels: Readonly<Record<string, string>>;
    readonly ExposedPorts?: Readonly<Record<string, object>>;
  };
  readonly HostConfig: Fields;
  readonly NetworkSettings: {
    readonly Ports: Readonly<Record<string, readonly Fields[] | null>>;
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
export function inspectContainer(details: DockerDetails): ContainerInspection {
  const { id, name, digest, unit, state, command, networks, attachment, dockerState } = details;
  const IPAddress = (dockerState === "running" && attachment?.address) || "";
  const addressOn = (network: string): string =>
    IPAddress &&
    (attachment?.networks.find((one) => one.name === network)?.own?.address ?? IPAddress);
  return {
    Id: id,
    Name: `/${name}`,
    Path: command[0] ?? "",
    Args: command.slice(1),
    Image: digest,
    State: stateObject(details),
    RestartCount: state?.restarts ?? 0,
    Mounts: details.mounts.map(mountObject),
    Config: configObject(details),
    HostConfig: hostConfigObject(details),
    NetworkSettings: {
      Ports: portMap(details),
      IPAddress: networks.includes("bridge") ? IPAddress : "",
      Networks: Object.fromEntries(
        networks.map((network) => [network, { IPAddress: addressOn(network) }]),
      ),
    },
    Flotilla: { Unit: unit.name, Machine: state?.machine },
  };
}

function stateObject(details: DockerDetails): ContainerInspection["State"] {
  const { dockerState: Status, state, status, health, exitCode, startedAt, finishedAt } = details;
  const Restarting = Status === "restarting";
  return {
    Status,
    Running: Status === "running" || Restarting,
    Paused: false,
    Restarting,
    Pid: state?.mainPid ?? 0,
    ExitCode: exitCode ?? Number(status === "failed"),
    ...(startedAt !== undefined && { StartedAt: new Date(startedAt).toISOString() }),
    ...(finishedAt !== undefined && { FinishedAt: new Date(finishedAt).toISOString() }),
    Health: health && { Status: health },
  };
}

/** Returns the last value of a key that the Compose converter writes on one line. */
function settingOf({ content }: DockerDetails, key: string): string | undefined {
  const start = content.lastIndexOf(`\n${key}=`);
  return start === -1 ? undefined : content.slice(start + key.length + 2).split("\n", 1)[0];
}

function configObject(details: DockerDetails): ContainerInspection["Config"] {
  const { section, config, imageName, labels } = details;
  const variables = new Map((config.Env ?? []).map((line) => [line.replace(/=.*/s, ""), line]));
  for (const [name, value] of Object.entries(section.environment)) {
    if (value !== undefined) variables.set(name, `${name}=${literal(value)}`);
  }
  const { entrypoint: Entrypoint, command: Cmd } = programOf(details);
  const ports = exposedPorts(details).map((port) => [port, {}]);
  return {
    User: section.user ? [section.user, section.group ?? []].flat().join(":") : (config.User ?? ""),
    ...(ports.length > 0 && { ExposedPorts: Object.fromEntries(ports) }),
    Tty: settingOf(details, "Tty") === "true",
    OpenStdin: settingOf(details, "StdinOpen") === "true",
    Env: [...variables.values()],
    Cmd,
    Image: imageName,
    WorkingDir: section.workingDirectory ?? config.WorkingDir ?? "",
    Entrypoint,
    Labels: labels,
  };
}

function hostConfigObject(details: DockerDetails): Fields {
  const memory = settingOf(details, "MemoryMax");
  return {
    NetworkMode: details.networks[0],
    Privileged: settingOf(details, "Privileged") === "true",
    ReadonlyRootfs: details.section.readOnly,
    Memory: Number(memory) || 0,
    NanoCpus: Math.round(Number.parseFloat(settingOf(details, "CPUQuota") ?? "0") * 1e7),
  };
}

/** Traefik takes a container's only port from here, so one that is not published is listed as null. */
function portMap(details: DockerDetails): ContainerInspection["NetworkSettings"]["Ports"] {
  const ports: Record<string, Fields[] | null> = {};
  for (const { IP, PrivatePort, PublicPort, Type } of portsOf(details)) {
    const key = `${PrivatePort}/${Type}`;
    const binding = { HostIp: IP, HostPort: `${PublicPort}` };
    ports[key] = PublicPort === undefined ? null : [...(ports[key] ?? []), binding];
  }
  return ports;
}

/** Only a path of the machine has a `Source`. Flotilla's own directories may be on any machine. */
function mountObject({ kind, source, destination, readOnly }: DockerMount): Fields {
  const origin =
    kind === "bind" || kind === "upload"
      ? { Type: "bind", Name: "", ...(kind === "bind" && { Source: source }) }
      : { Type: "volume", ...(source && { Name: source }), Driver: "local" };
  return { ...origin, Destination: destination, RW: !readOnly };
}
