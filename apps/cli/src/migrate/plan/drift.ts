// Compares a service's definition with its container. Docker's own hash also differs for unchanged services.
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Project, Service } from "@flotilla/compose";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerMount, ProcessConfig } from "../docker/types.js";
import { assignments, isPredefined } from "./groups.js";
import { type Comparisons, isolationOf, limitsOf, memoryLimitsOf } from "./process-drift.js";

/** A container, and the defaults of the image that it runs. */
export interface Observed {
  readonly container: DockerContainer;
  readonly image: ProcessConfig;
  /** The kernel lacks the memory controller, as on Raspberry Pi OS, so Docker discards such limits. */
  readonly dropsMemoryLimits?: boolean;
}

/** Tools add these labels, and an updater carries those of an older image over. */
const ADDED_LABEL =
  /^(?:com\.docker\.|desktop\.docker\.|io\.portainer\.|org\.opencontainers\.|org\.label-schema\.)/;

/** Names the settings in which a container differs from its service. It names no value, which may be secret. */
export function findDrift(project: Project, service: Service, observed: Observed): string[] {
  const { container } = observed;
  const differing = Object.entries(settingsOf(service, observed)).filter(
    ([, [wanted, actual]]) => !isDeepStrictEqual(wanted, actual),
  );
  return [
    ...differing.map(([key]) => key),
    ...variableDrift(service, observed).map((name) => `variable ${name}`),
    ...labelDrift(service, observed).map((name) => `label ${name}`),
    ...portDrift(service, container).map((port) => `port ${port}`),
    ...mountDrift(project, service, container).map((path) => `mount ${path}`),
    ...networkDrift(project, service, container).map((name) => `network ${name}`),
  ];
}

function settingsOf(service: Service, observed: Observed): Comparisons {
  const { container, image, dropsMemoryLimits } = observed;
  const { Config, HostConfig } = container;
  const words = (list: readonly string[] | null | undefined): string[] =>
    list?.filter(Boolean) ?? [];
  const capabilities = (list: readonly string[] | null | undefined): Set<string> =>
    new Set(words(list).map((name) => name.toUpperCase().replace(/^CAP_/, "")));
  const orImage = (own: readonly string[] | null | undefined, inherited: typeof own): string[] =>
    words(own?.length ? own : inherited);

  // A service's own entrypoint discards the image's command.
  const imageCommand = service.entrypoint?.length ? [] : image.Cmd;
  const test = service.healthcheck?.disable ? ["NONE"] : service.healthcheck?.test;
  const mode = service.network_mode?.replace(/^(?:service|container):.*/, "container");
  const actualMode = HostConfig.NetworkMode.replace(/:.*/, "");
  return {
    image: [familiar(service.image ?? Config.Image), familiar(Config.Image)],
    command: [orImage(service.command, imageCommand), orImage(Config.Cmd, imageCommand)],
    entrypoint: [words(service.entrypoint ?? image.Entrypoint), words(Config.Entrypoint)],
    user: [service.user || image.User || "", Config.User ?? ""],
    working_dir: [clean(service.working_dir || image.WorkingDir), clean(Config.WorkingDir)],
    container_name: [service.container_name ?? nameOf(container), nameOf(container)],
    hostname: [service.hostname ?? Config.Hostname, Config.Hostname],
    healthcheck: [orImage(test, image.Healthcheck?.Test), words(Config.Healthcheck?.Test)],
    network_mode: [mode === "default" ? actualMode : (mode ?? actualMode), actualMode],
    privileged: [service.privileged === true, HostConfig.Privileged],
    read_only: [service.read_only === true, HostConfig.ReadonlyRootfs],
    cap_add: [capabilities(service.cap_add), capabilities(HostConfig.CapAdd)],
    cap_drop: [capabilities(service.cap_drop), capabilities(HostConfig.CapDrop)],
    dns: [words(service.dns), words(HostConfig.Dns)],
    extra_hosts: [hostsOf(service.extra_hosts), hostsOf(HostConfig.ExtraHosts)],
    sysctls: [new Set(assignments(service.sysctls)), new Set(assignments(HostConfig.Sysctls))],
    devices: [
      new Set(service.devices?.map(({ source }) => source).filter(posix.isAbsolute)),
      new Set(HostConfig.Devices?.map(({ PathOnHost }) => PathOnHost)),
    ],
    ...(dropsMemoryLimits ? {} : memoryLimitsOf(service, HostConfig)),
    ...limitsOf(service, HostConfig),
    ...isolationOf(service, HostConfig),
  };
}

function variableDrift({ environment = {} }: Service, { container, image }: Observed): string[] {
  const own = Object.entries(environment).filter(([, value]) => value !== null);
  const actual = container.Config.Env?.filter((entry) => entry.includes("=")) ?? [];
  return entryDrift(assignments(Object.fromEntries(own)), image.Env ?? [], actual);
}

function labelDrift({ labels }: Service, { container, image }: Observed): string[] {
  const names = entryDrift(
    assignments(labels),
    assignments(image.Labels),
    assignments(container.Config.Labels),
  );
  return names.filter((name) => !ADDED_LABEL.test(name));
}

/** Names the `NAME=VALUE` entries that a container lacks, or has from neither its service nor its image. */
function entryDrift(
  own: readonly string[],
  inherited: readonly string[],
  actual: readonly string[],
): string[] {
  const missing = own.filter((entry) => !actual.includes(entry));
  const extra = actual.filter((entry) => !own.includes(entry) && !inherited.includes(entry));
  return [...new Set([...missing, ...extra].map((entry) => entry.replace(/=.*/s, "")))];
}

function portDrift({ ports = [] }: Service, { HostConfig }: DockerContainer): string[] {
  const text = (...parts: (string | undefined)[]): string => parts.filter(Boolean).join(":");
  const wanted = ports.map((port) =>
    text(port.host_ip, port.published, `${port.target}/${port.protocol}`),
  );
  const actual = Object.entries(HostConfig.PortBindings ?? {}).flatMap(([port, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) => text(HostIp, HostPort, port)),
  );
  return inOnlyOne(wanted, actual);
}

function mountDrift(project: Project, service: Service, { Mounts }: DockerContainer): string[] {
  const wanted = (service.volumes ?? []).filter(({ type }) => type === "bind" || type === "volume");
  const changed = wanted.filter(({ type, source, target, read_only: isReadOnly = false }) => {
    const actual = Mounts.find(({ Destination }) => clean(Destination) === clean(target));
    if (actual?.Type !== type || actual.RW === isReadOnly) return true;
    if (type === "bind") return clean(actual.Source) !== clean(source);
    return source ? actual.Name !== project.volumes[source]?.name : !isAnonymous(actual);
  });

  // Secrets and configs are bind mounts too.
  const targets = [
    ...wanted.map(({ target }) => clean(target)),
    ...(service.secrets ?? []).map(({ source, target }) =>
      posix.resolve("/run/secrets", target ?? source),
    ),
    ...(service.configs ?? []).map(({ source, target }) => clean(target ?? source)),
  ];
  const own = service.volumes_from?.length ? [] : Mounts;
  const extra = own.filter(
    (mount) =>
      mount.Type !== "tmpfs" && !isAnonymous(mount) && !targets.includes(clean(mount.Destination)),
  );
  return [...changed.map(({ target }) => target), ...extra.map(({ Destination }) => Destination)];
}

function networkDrift(project: Project, service: Service, container: DockerContainer): string[] {
  const actual = container.NetworkSettings.Networks ?? {};
  if (service.network_mode)
    return Object.keys(actual).filter(
      (name) => !isPredefined(name) && name !== service.network_mode,
    );

  const wanted = Object.entries(service.networks ?? {}).map(([key, settings]) => ({
    name: project.networks[key]?.name ?? key,
    address: settings?.ipv4_address ?? "",
  }));
  const moved = wanted.filter(
    ({ name, address }) => actual[name] && address !== (actual[name].IPAMConfig?.IPv4Address ?? ""),
  );
  return [
    ...inOnlyOne(
      wanted.map(({ name }) => name),
      Object.keys(actual),
    ),
    ...moved.map(({ name }) => name),
  ];
}

function isAnonymous({ Name = "" }: DockerMount): boolean {
  return /^[\da-f]{64}$/.test(Name);
}

function hostsOf(entries: readonly string[] | null | undefined): Set<string> {
  return new Set(entries?.map((entry) => entry.replace("=", ":")));
}

function inOnlyOne(a: readonly string[], b: readonly string[]): string[] {
  return [...a.filter((item) => !b.includes(item)), ...b.filter((item) => !a.includes(item))];
}

function clean(path = ""): string {
  return posix.resolve("/", path);
}

/** An updater spells out the default tag. */
function familiar(reference: string): string {
  return reference.replace(/^(?:docker\.io\/)?(?:library\/)?/, "").replace(/:latest$/, "");
}
