import { isUploadSource, splitPins } from "@flotilla/internal/compose";
import type { DeclaredHostConfig, NetworkAttachment, VolumeInfo } from "../index.js";
import type { DockerContainer } from "./names.js";
import { type DockerHealth, type DockerState, healthOf, stateOf } from "./state.js";

/** The fields of a `ContainerSection` of `@flotilla/units` that Docker shows. */
export interface ContainerDefinition {
  readonly image: string;
  readonly entrypoint?: readonly string[];
  readonly command?: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly user?: string;
  readonly group?: string;
  readonly workingDirectory?: string;
  readonly readOnly: boolean;
  readonly health: { readonly command?: readonly string[] };
  readonly network: string;
  readonly networks: readonly {
    readonly name: string;
    readonly internal?: boolean;
    readonly ip?: string;
    readonly mac?: string;
    readonly aliases?: readonly string[];
  }[];
  readonly publishedPorts: readonly {
    readonly ip?: string;
    readonly host?: { readonly first: number; readonly last: number };
    readonly container: { readonly first: number; readonly last: number };
    readonly protocol: string;
  }[];
  readonly groups?: readonly string[];
  readonly addedCapabilities?: readonly string[];
  readonly droppedCapabilities?: readonly string[];
  readonly hosts?: readonly { readonly names: readonly string[]; readonly ip: string }[];
  readonly dns?: Readonly<Record<"servers" | "search" | "options", readonly string[]>>;
  readonly shmBytes?: number;
  readonly discardsOutput?: boolean;
  readonly devices?: ContainerDefinition["binds"];
  readonly cdiDevices?: readonly string[];
  readonly binds: readonly {
    readonly source: string;
    readonly destination: string;
    readonly readOnly: boolean;
  }[];
  readonly volumes: readonly {
    readonly name?: string;
    readonly destination: string;
    readonly readOnly: boolean;
    readonly subpath?: string;
  }[];
}

/** The fields of an image's configuration that containers inherit. */
export interface ImageConfig {
  readonly Entrypoint?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly Env?: readonly string[] | null;
  readonly User?: string | null;
  readonly WorkingDir?: string | null;
  readonly ExposedPorts?: Readonly<Record<string, object>> | null;
  readonly Volumes?: Readonly<Record<string, object>> | null;
  readonly Healthcheck?: { readonly Test?: readonly string[] };
  readonly Labels?: Readonly<Record<string, string>> | null;
}

/** Everything about a container beyond its unit's listing and its state. */
export interface ContainerFacts<Section extends ContainerDefinition = ContainerDefinition> {
  /** The unit file, with its pins. */
  readonly content: string;
  readonly section: Section;
  readonly config: ImageConfig;
  /** That of its pod, if it is in one. */
  readonly attachment:
    | Pick<NetworkAttachment, "address" | "networks" | "ports" | "ipv6Ports">
    | undefined;
  /** Must include its anonymous volumes. The `path` of a copy is the source of its mounts. */
  readonly volumes: readonly VolumeInfo[];
  /** The code of its last exit, if it has no process now. */
  readonly exitCode: number | undefined;
  /** Milliseconds since the epoch. The default comes from its state. */
  readonly startedAt?: number | undefined;
  /** The ports of Compose's `expose`, such as `80/tcp`. */
  readonly exposed?: readonly string[] | undefined;
  /** The entries of Secret= and Config= in its [X-Flotilla] section. */
  readonly files?: readonly { readonly options: Readonly<Record<string, string | true>> }[];
  /** The settings that only its project's declaration has. Absent if the caller cannot read that. */
  readonly declared?: DeclaredHostConfig | undefined;
}

/** A mount of a container. */
export interface DockerMount {
  /** An `upload` is the machine's copy of configuration that `compose up` has sent. */
  readonly kind: "volume" | "anonymous" | "bind" | "upload";
  /** A volume's name or a path. Absent for an anonymous volume before the container's first start. */
  readonly source: string | undefined;
  readonly destination: string;
  readonly readOnly: boolean;
  readonly subpath?: string | undefined;
  /** The place of a volume on the container's machine, if the caller knows it. */
  readonly path?: string | undefined;
}

/** A container with its definition and its context. */
export interface DockerDetails<Section extends ContainerDefinition = ContainerDefinition>
  extends DockerContainer,
    Omit<ContainerFacts<Section>, "volumes"> {
  /** The image's name as the user gave it, and its digest. */
  readonly imageName: string;
  readonly digest: string;
  readonly command: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly mounts: readonly DockerMount[];
  /** Docker's names, among them `bridge`, `host` and `none`. */
  readonly networks: readonly string[];
  readonly dockerState: DockerState;
  /** Absent if it has no health check. */
  readonly health: DockerHealth | undefined;
  readonly finishedAt: number | undefined;
}

/**
 * Combines a container's facts. The result's `content` has no pins.
 *
 * @example
 * ```ts
 * const { labels, dockerState } = describeContainer(container, facts);
 * ```
 */
export function describeContainer<Section extends ContainerDefinition>(
  container: DockerContainer,
  { volumes, ...facts }: ContainerFacts<Section>,
): DockerDetails<Section> {
  const { unit, state } = container;
  const { section, config, attachment, exitCode } = facts;
  const { source: content, pins } = splitPins(facts.content);
  const networks = (attachment ?? section).networks.map(({ name }) => name);
  const dockerState = stateOf(container, exitCode);
  const isRunning = dockerState === "running";
  const [check = "NONE"] = section.health.command ?? config.Healthcheck?.Test ?? [];
  const { entrypoint, command } = programOf(facts);
  return {
    ...container,
    ...facts,
    content,
    dockerState,
    digest: Object.entries(pins).find(([key]) => key.startsWith("image:"))?.[1] ?? "",
    imageName: unit.oneOff?.command === "run" ? familiarImage(section.image) : section.image,
    command: [...(entrypoint ?? []), ...(command ?? [])],
    labels: { ...config.Labels, ...section.labels, ...originLabels(container) },
    mounts: mountsOf(container, section, volumes),
    networks: (networks.length > 0 ? networks : [section.network]).map((name) =>
      name.replace(/^default$/, "bridge"),
    ),
    health: healthOf(container, dockerState, check !== "NONE"),
    startedAt:
      facts.startedAt ?? state?.container?.startedAt ?? (isRunning ? state?.changedAt : undefined),
    finishedAt:
      isRunning || dockerState === "created"
        ? undefined
        : (reportedEnd(container) ?? state?.changedAt ?? unit.finishedAt),
  };
}

/** Returns the end of the latest run, if its machine has reported it. Unlike `changedAt`, it outlasts a reboot. */
function reportedEnd({ state }: DockerContainer): number | undefined {
  const { startedAt = 0, finishedAt = 0 } = state?.container ?? {};
  return finishedAt > startedAt ? finishedAt : undefined;
}

/**
 * Shortens an image's name as Docker's CLI does.
 *
 * @example
 * ```ts
 * familiarImage("docker.io/library/nginx:latest"); // "nginx:latest"
 * ```
 */
export function familiarImage(name: string): string {
  return name.replace(/^docker\.io\/(library\/)?/, "");
}

/** A unit file doubles the dollar signs of commands and values. */
export const literal = (text: string): string => text.replaceAll("$$", "$");

/** Returns Docker's `Entrypoint` and `Cmd`. Another entrypoint discards the image's command. */
export function programOf({ section, config }: Pick<ContainerFacts, "section" | "config">): {
  readonly entrypoint: readonly string[] | null;
  readonly command: readonly string[] | null;
} {
  return {
    entrypoint: section.entrypoint?.map(literal) ?? config.Entrypoint ?? null,
    command: section.command?.map(literal) ?? (section.entrypoint ? null : config.Cmd) ?? null,
  };
}

/** Returns the labels that Docker Compose or Quadlet would add. Traefik names its services after Compose's. */
function originLabels({ project, service, isOneOff, unit }: DockerContainer): object {
  if (unit.folder !== undefined) return { PODMAN_SYSTEMD_UNIT: unit.name };
  if (project === undefined) return {};
  return {
    "com.docker.compose.container-number": /@(\d+)\./.exec(unit.name)?.[1] ?? "1",
    "com.docker.compose.oneoff": isOneOff ? "True" : "False",
    "com.docker.compose.project": project,
    "com.docker.compose.service": service,
  };
}

function mountsOf(
  { unit, state }: DockerContainer,
  { volumes, binds }: ContainerDefinition,
  known: readonly VolumeInfo[],
): DockerMount[] {
  const copies = known.filter((copy) => copy.state === "ready" && copy.machine === state?.machine);
  const anonymous = copies.filter((copy) => copy.anonymous && copy.units.includes(unit.name));
  const declared = volumes.map(({ name, destination, readOnly, subpath }): DockerMount => {
    const source = name ?? anonymous.find((one) => one.destination === destination)?.name;
    const { path } = copies.find((copy) => copy.name === source) ?? {};
    return { kind: name ? "volume" : "anonymous", source, destination, readOnly, subpath, path };
  });
  const paths = binds.map(
    (one): DockerMount => ({
      ...one,
      kind: isUploadSource(one.source) ? "upload" : "bind",
    }),
  );
  const taken = new Set([...declared, ...paths].map(({ destination }) => destination));
  const ofImage = anonymous.flatMap(({ name: source, destination = "", path }): DockerMount | [] =>
    taken.has(destination) ? [] : { kind: "anonymous", source, destination, readOnly: false, path },
  );
  return [...declared, ...paths, ...ofImage];
}
