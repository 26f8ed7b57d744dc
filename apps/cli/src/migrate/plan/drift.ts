// Compares a service's definition with its container. Docker's own hash also differs for unchanged services.
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Mount, type Project, parseDuration, type Service } from "@flotilla/compose";
import type { DockerContainer } from "../docker/types.js";
import { mountsOf } from "./as-run/container-mounts.js";
import { aliasesOf, chosenHostname, chosenName } from "./as-run/container-names.js";
import { fileUsesOf, hasFile } from "./as-run/file-uses.js";
import { assignments, isPredefined } from "./groups.js";
import { serviceOf } from "./inventory.js";
import type { Observed } from "./observed.js";
import { type Comparisons, isolationOf, limitsOf, memoryLimitsOf } from "./process-drift.js";

/** Tools add these labels, and an updater carries those of an older image over. */
const ADDED_LABEL =
  /^(?:com\.docker\.|desktop\.docker\.|io\.portainer\.|org\.opencontainers\.|org\.label-schema\.)/;

/** Names the settings in which a container differs from its service. It names no value, which may be secret. */
export function findDrift(project: Project, service: Service, observed: Observed): string[] {
  const { container } = observed;
  const differing = Object.entries(settingsOf(project, service, observed)).filter(
    ([, [wanted, actual]]) => !isDeepStrictEqual(wanted, actual),
  );
  return [
    ...differing.map(([key]) => key),
    ...variableDrift(service, observed).map((name) => `variable ${name}`),
    ...labelDrift(service, observed).map((name) => `label ${name}`),
    ...portDrift(service, container).map((port) => `port ${port}`),
    ...mountDrift(project, service, observed).map((path) => `mount ${path}`),
    ...fileDrift(project, service, observed),
    ...networkDrift(project, service, container).map((name) => `network ${name}`),
  ];
}

function settingsOf(project: Project, service: Service, observed: Observed): Comparisons {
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
  const mode = service.network_mode?.replace(/^(?:service|container):.*/, "container");
  const actualMode = HostConfig.NetworkMode.replace(/:.*/, "");
  const hostname = service.hostname === undefined ? chosenHostname(container) : Config.Hostname;
  const name =
    service.container_name === undefined ? chosenName(container) : container.Name.slice(1);
  const signal = (name = "TERM"): string => name.toUpperCase().replace(/^SIG/, "");
  const grace = service.stop_grace_period && (parseDuration(service.stop_grace_period) ?? 0);
  const requests = [service.gpus, service.deploy?.resources.reservations?.devices];
  const namesDevice = service.devices?.some(({ source }) => !posix.isAbsolute(source)) === true;
  return {
    image: [hasImageOf(project, service, container), true],
    command: [orImage(service.command, imageCommand), orImage(Config.Cmd, imageCommand)],
    entrypoint: [words(service.entrypoint ?? image.Entrypoint), words(Config.Entrypoint)],
    user: [service.user || image.User || "", Config.User ?? ""],
    working_dir: [clean(service.working_dir || image.WorkingDir), clean(Config.WorkingDir)],
    container_name: [service.container_name, name],
    hostname: [service.hostname, hostname],
    healthcheck: healthchecksOf(service, observed),
    restart: [
      restartKind(writtenRestart(service)),
      restartKind(HostConfig.RestartPolicy.Name || "no"),
    ],
    init: [service.init === true, HostConfig.Init === true],
    tty: [service.tty === true, Config.Tty === true],
    stdin_open: [service.stdin_open === true, Config.OpenStdin === true],
    stop_signal: [signal(service.stop_signal ?? image.StopSignal), signal(Config.StopSignal)],
    stop_grace_period: [
      typeof grace === "number" ? Math.floor(grace / 1_000) : undefined,
      Config.StopTimeout ?? undefined,
    ],
    umask: [service.umask, HostConfig.Umask ?? undefined],
    network_mode: [mode === "default" ? actualMode : (mode ?? actualMode), actualMode],
    privileged: [service.privileged === true, HostConfig.Privileged],
    read_only: [service.read_only === true, HostConfig.ReadonlyRootfs],
    cap_add: [capabilities(service.cap_add), capabilities(HostConfig.CapAdd)],
    cap_drop: [capabilities(service.cap_drop), capabilities(HostConfig.CapDrop)],
    dns: [words(service.dns), words(HostConfig.Dns)],
    dns_search: [words(service.dns_search), words(HostConfig.DnsSearch)],
    dns_opt: [words(service.dns_opt), words(HostConfig.DnsOptions)],
    extra_hosts: [hostsOf(service.extra_hosts), hostsOf(HostConfig.ExtraHosts)],
    sysctls: [new Set(assignments(service.sysctls)), new Set(assignments(HostConfig.Sysctls))],
    devices: [
      new Set(
        service.devices
          ?.filter(({ source }) => posix.isAbsolute(source))
          .map(({ source, target, permissions }) => deviceOf(source, target, permissions)),
      ),
      new Set(
        HostConfig.Devices?.map((device) =>
          deviceOf(device.PathOnHost, device.PathInContainer, device.CgroupPermissions),
        ),
      ),
    ],
    gpus: [
      namesDevice || requests.some((list) => list?.length),
      Boolean(HostConfig.DeviceRequests?.length),
    ],
    ...(dropsMemoryLimits ? {} : memoryLimitsOf(service, HostConfig)),
    ...limitsOf(service, HostConfig),
    ...isolationOf(service, HostConfig),
  };
}

/** Tells whether a container has the image that its service names, or builds under Compose's own name. */
export function hasImageOf(
  { name }: Project,
  { image }: Service,
  container: DockerContainer,
): boolean {
  const actual = familiar(container.Config.Image);
  if (image !== undefined) return familiar(image) === actual;
  const built = ["-", "_"].map((joint) => `${name}${joint}${serviceOf(container)}`.toLowerCase());
  return built.includes(actual);
}

function healthchecksOf(
  { healthcheck: written = {} }: Service,
  { container, image }: Observed,
): Comparisons[string] {
  const inherited = image.Healthcheck ?? {};
  const actual = container.Config.Healthcheck ?? {};
  const ownTest = written.disable ? ["NONE"] : written.test;
  const test = ownTest?.length ? ownTest : (inherited.Test ?? []);
  if (test[0] === "NONE") return ["NONE", actual.Test?.[0]];

  const ms = (nanoseconds = 0): number => nanoseconds / 1e6;
  const wantedMs = (text = "0s", otherwise = 0): number => parseDuration(text) || ms(otherwise);
  return [
    [
      test,
      wantedMs(written.interval, inherited.Interval),
      wantedMs(written.timeout, inherited.Timeout),
      wantedMs(written.start_period, inherited.StartPeriod),
      written.retries || (inherited.Retries ?? 0),
    ],
    [
      actual.Test ?? [],
      ms(actual.Interval),
      ms(actual.Timeout),
      ms(actual.StartPeriod),
      actual.Retries ?? 0,
    ],
  ];
}

function writtenRestart({ restart = "no", deploy }: Service): string {
  const policy = deploy?.restart_policy;
  return policy ? (policy.condition ?? "any") : restart;
}

/** Flotilla restarts a container alike for `always` and `unless-stopped`. */
function restartKind(policy: string): string {
  if (policy.startsWith("on-failure")) return "on-failure";
  return ["no", "none"].includes(policy) ? "no" : "always";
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

function mountDrift(project: Project, service: Service, observed: Observed): string[] {
  const { container, image } = observed;
  const wanted = (service.volumes ?? []).filter(({ type }) => type === "bind" || type === "volume");
  const actual = mountsOf(container).filter(({ type }) => type !== "tmpfs");
  const changed = wanted.filter((mount) => !actual.some((own) => isSameMount(project, mount, own)));

  // Secrets and configs are bind mounts too.
  const targets = [...wanted, ...fileUsesOf(project, service)].map(({ target }) => clean(target));
  const ofImage = Object.keys(image.Volumes ?? {}).map((path) => clean(path));
  const extra = (service.volumes_from?.length ? [] : actual)
    .filter(({ target }) => !targets.includes(target))
    .filter(({ source, target }) => source !== undefined || !ofImage.includes(target));
  return [...changed, ...extra].map(({ target }) => target);
}

/** Tells whether a mount of a file is one of {@link mountsOf}, which has its volume's real name. */
export function isSameMount(
  { volumes }: Pick<Project, "volumes">,
  written: Mount,
  actual: Mount,
): boolean {
  const { type, source } = written;
  const wantedSource = type === "bind" ? clean(source) : source && volumes[source]?.name;
  return (
    type === actual.type &&
    wantedSource === actual.source &&
    clean(written.target) === actual.target &&
    Boolean(written.read_only) === Boolean(actual.read_only) &&
    written.volume?.subpath === actual.volume?.subpath
  );
}

function fileDrift(project: Project, service: Service, observed: Observed): string[] {
  const changed = fileUsesOf(project, service).filter((use) => !hasFile(observed, use));
  return changed.map(({ section, reference }) => `${section.slice(0, -1)} ${reference.source}`);
}

function networkDrift(project: Project, service: Service, container: DockerContainer): string[] {
  const actual = container.NetworkSettings.Networks ?? {};
  if (service.network_mode)
    return Object.keys(actual).filter(
      (name) => !isPredefined(name) && name !== service.network_mode,
    );

  const wanted = Object.entries(service.networks ?? {}).map(([key, settings]) => ({
    name: project.networks[key]?.name ?? key,
    settings,
  }));
  const changed = wanted.filter(({ name, settings }) => {
    const endpoint = actual[name];
    if (endpoint === undefined) return false;
    const written = aliasesOf(container, settings?.aliases);
    const hasAliases = inOnlyOne(written, aliasesOf(container, endpoint.Aliases)).length === 0;
    const address = endpoint.IPAMConfig?.IPv4Address ?? "";
    return !hasAliases || address !== (settings?.ipv4_address ?? "");
  });
  return [
    ...inOnlyOne(
      wanted.map(({ name }) => name),
      Object.keys(actual),
    ),
    ...changed.map(({ name }) => name),
  ];
}

function deviceOf(source: string, target?: string, permissions?: string): string {
  const letters = [...(permissions || "rwm")].sort().join("");
  return `${source}:${target || source}:${letters}`;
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

/** Returns an image's shortest name. An updater spells out the default tag. */
export function familiar(reference: string): string {
  return reference.replace(/^(?:docker\.io\/)?(?:library\/)?/, "").replace(/:latest$/, "");
}
