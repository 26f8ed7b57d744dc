// Decides what a project is deployed from: its own files, or a file that describes its containers.
import { posix } from "node:path";
import type { MachineInfo } from "@flotilla/client";
import { loadProject, type Mount, type Project } from "@flotilla/compose";
import type { Remembered } from "@flotilla/deploy/internal";
import { migrateDirectory } from "@flotilla/deploy/internal/light";
import { CliError } from "../../errors.js";
import { nameOf } from "../docker/labels.js";
import { readContainerFile } from "../docker/read-file.js";
import type { DockerContainer, DockerInfo } from "../docker/types.js";
import { completeImage } from "../images/index.js";
import { generatedFolder, type PlannedFiles } from "../journal/as-run.js";
import { type Additions, optionsOf, writeAdditions } from "../journal/folders.js";
import { composeText, ORIGIN_KEY } from "../plan/as-run/compose-text.js";
import { fileUsesOf } from "../plan/as-run/file-uses.js";
import { type RunningProject, runningProject } from "../plan/as-run/running-project.js";
import {
  type DaemonDefaults,
  daemonDefaults,
  hasDefaultGpus,
  withChosenCgroupMode,
  withDaemonDefaults,
} from "../plan/daemon-defaults.js";
import { earlierServices } from "../plan/earlier-additions.js";
import { type Inventory, serviceOf } from "../plan/inventory.js";
import type { Location } from "../plan/locate.js";
import type { Observed } from "../plan/observed.js";
import { addedAddresses, type BridgeLimits, withStatedAddresses } from "../plan/port-addresses.js";
import { refuseJobs } from "../plan/refuse-jobs.js";
import { loadSources, type Source, type Sources } from "../plan/sources.js";
import type { Session } from "../session.js";

/** The facts that all projects are examined with. */
export interface Survey {
  readonly inventory: Inventory;
  readonly machines: readonly MachineInfo[];
  readonly limits: BridgeLimits;
  /** A private temporary directory. */
  readonly scratch: string;
}

/** A project as Docker runs it, and its files. */
export interface Definition extends PlannedFiles {
  readonly running: RunningProject;
  readonly sources: Sources;
  /** The files that `flotilla compose` will use. They are generated if the project has none. */
  readonly location: Location;
  /** Those files as they load now, unless they are generated or broken. */
  readonly written: Project | undefined;
}

/** Compares a project's containers with its files. Throws if Flotilla cannot run one as it is. */
export async function define(
  session: Session,
  name: string,
  containers: readonly DockerContainer[],
  survey: Survey,
): Promise<Definition> {
  const { docker, environment: shell, daemonSettings: settings = {} } = session;
  const { inventory, scratch } = survey;
  const defaults = daemonDefaults(settings, session.info);
  const chosen = containers.map((one) => withChosenCgroupMode(one, settings, session.info));
  const inspected = await Promise.all(chosen.map((one) => observe(session, one, defaults)));
  const readInside = ({ Id }: DockerContainer, path: string): Promise<string | undefined> =>
    readContainerFile(docker, Id, path);
  const sources = await loadSources(
    { name, observed: inspected, shell, readInside },
    inventory.all,
  );

  // Load the files with the settings that they lack.
  const additions: Additions[] = [];
  const projects: Project[] = [];
  for (const source of sources.loaded) {
    refuseJobs(source.project, "docker compose up -d");
    const earlier = await earlierServices(source.location, Object.keys(source.project.services));
    const overrides = { ...earlier, ...mountOverrides(source, containers) };
    const services = withGpus(overrides, source, containers, session.info);
    const added = { variables: source.variables, services, defaults };
    additions.push(added);
    projects.push(await loadWithAdditions(scratch, source, added));
  }

  const observed: Observed[] = [];
  for (const one of inspected) {
    const service = serviceOf(one.container);
    const files = projects.find(({ services }) => Object.hasOwn(services, service));
    const written = files?.services[service] ?? (sources.broken.length > 0 ? "unknown" : undefined);
    const container = withStatedAddresses(one.container, written, survey.limits);
    const limitedPorts = written ? [] : addedAddresses(one.container, container);
    const copiedFiles = await readCopiedFiles(session, container, files);
    observed.push({ ...one, container, copiedFiles, limitedPorts });
  }
  const engine = {
    containers: inventory.all,
    networks: await docker.networks(),
    volumes: await docker.volumes(),
  };
  const location = sources.loaded[0]?.location ?? sources.broken[0]?.location;
  const running = runningProject(name, observed, projects, engine, location === undefined);
  refuseUnsupported(session, running);

  const machine = survey.machines.length > 1 ? session.machine : undefined;
  const pinned = pinnedTo(machine, running);
  const profiles = [...new Set(sources.loaded.flatMap((source) => source.profiles))];
  const [written] = projects;
  if (location === undefined) return generated(session, pinned, sources);

  const extensions = {
    "x-flotilla": written?.["x-flotilla"],
    [ORIGIN_KEY]: JSON.stringify(location),
  };
  const inputs = sources.loaded[0]?.project.inputs?.().contents;
  const { variables = {}, services = {} } = additions[0] ?? {};
  return {
    running,
    sources,
    location,
    written,
    profiles,
    remembered: sources.loaded[0]?.remembered ?? rememberedAt(name, location, false),
    additions: { variables, services: withPlacement(services, written, machine), defaults },
    asRun: composeText(pinned, { directory: location.directory, extensions }),
    inputs: written && isAsWritten(running, written) ? inputs : undefined,
  };
}

/** Tells whether these files alone give a project the containers that it has. */
function isAsWritten({ services, resources }: RunningProject, written: Project): boolean {
  const agree = services.every(({ files, changes }) => files === written && changes.length === 0);
  return agree && resources.changes.size === 0;
}

/** Makes the file that describes a project's containers its own file. */
async function generated(
  { environment }: Session,
  running: RunningProject,
  sources: Sources,
): Promise<Definition> {
  const asRun = composeText(running, { directory: "", extensions: {} });
  const directory = await generatedFolder(migrateDirectory(environment), running.name, asRun);
  const location = { directory, files: [`${directory}/compose.yaml`], envFiles: [] };
  return {
    running,
    sources,
    location,
    written: undefined,
    profiles: [],
    remembered: rememberedAt(running.name, location, true),
    additions: { variables: {}, services: {} },
    asRun,
    isGenerated: true,
  };
}

function rememberedAt(name: string, location: Location, isDefault: boolean): Remembered {
  const { directory, files, envFiles } = location;
  const defaults = { hasDefaultFiles: isDefault, hasDefaultName: isDefault };
  return { name, directory, files, envFiles, ...defaults, identity: {} };
}

async function observe(
  session: Session,
  inspected: DockerContainer,
  defaults: DaemonDefaults,
): Promise<Observed> {
  const found = withDaemonDefaults(inspected, defaults);
  // An earlier move may have turned its restart policy off.
  const { HostConfig } = found;
  const saved = session.journal.state.policies[found.Id];
  const RestartPolicy =
    (HostConfig.RestartPolicy.Name === "no" && saved) || HostConfig.RestartPolicy;
  const isIdleDefault =
    session.info.DefaultRuntime === "nvidia" &&
    HostConfig.Runtime === "nvidia" &&
    !hasDefaultGpus(found, session.info);
  const Runtime = isIdleDefault ? "runc" : (HostConfig.Runtime ?? "");
  const image = await completeImage(session.docker, found);
  return {
    container: { ...found, HostConfig: { ...HostConfig, RestartPolicy, Runtime } },
    image: image ? (image.Config ?? {}) : found.Config,
    lacksImage: image === undefined,
    dropsMemoryLimits: session.info.MemoryLimit === false,
  };
}

async function loadWithAdditions(
  scratch: string,
  { remembered, profiles, project }: Source,
  additions: Additions,
): Promise<Project> {
  if (Object.keys({ ...additions.services, ...additions.defaults }).length === 0) return project;
  const trial = await writeAdditions(scratch, remembered, additions);
  const { directory, ...options } = optionsOf({ remembered: trial, profiles });
  const environment = { ...remembered.identity, PWD: directory };
  return loadProject({ ...options, cwd: directory, projectDirectory: directory, environment });
}

/** Reads the secrets and configs that are only in a container's layer. */
async function readCopiedFiles(
  { docker }: Session,
  container: DockerContainer,
  files: Project | undefined,
): Promise<Record<string, string>> {
  const changes = await docker.json<{ Path: string }[] | null>(
    "GET",
    `/containers/${container.Id}/changes`,
  );
  const service = files?.services[serviceOf(container)];
  const declared = files && service ? fileUsesOf(files, service).map(({ target }) => target) : [];
  const paths = (changes ?? [])
    .map(({ Path }) => Path)
    .filter((path) => path.startsWith("/run/secrets/") || declared.includes(path))
    .filter((path) => !container.Mounts.some(({ Destination }) => Destination === path));

  const copied: Record<string, string> = {};
  for (const path of paths) {
    const content = await readContainerFile(docker, container.Id, path);
    if (content !== undefined) copied[path] = content;
  }
  return copied;
}

/** Throws for a setting that a container would lose, unless its file has dropped that or never had it. */
function refuseUnsupported({ info }: Session, { services }: RunningProject): void {
  for (const { files, leader, unsupported } of services) {
    const { LogConfig, Runtime } = leader.container.HostConfig;
    const ofDaemon = [
      ...(LogConfig?.Type === info.LoggingDriver ? ["logging"] : []),
      ...(Runtime === info.DefaultRuntime ? ["runtime"] : []),
    ];
    const own = unsupported.filter((key) => !ofDaemon.includes(key));
    if (files !== undefined || own.length === 0) continue;
    throw new CliError(`Flotilla cannot give ${nameOf(leader.container)} its ${own.join(", ")}`);
  }
}

/** Returns the mounts that keep the services of a manager's stack on their data. */
function mountOverrides(
  { project, location: { directory, manager } }: Source,
  containers: readonly DockerContainer[],
): Additions["services"] {
  if (manager === undefined) return {};
  // Docker took a relative path from the manager's view of the folder, and looked for that on the host.
  const sources = containers.flatMap(({ Mounts }) => Mounts.map(({ Source }) => Source));
  const asMounted = (mount: Mount): Mount[] => {
    if (mount.type !== "bind" || !mount.source || sources.includes(mount.source)) return [];
    const source = posix.resolve(manager.directory, posix.relative(directory, mount.source));
    return sources.includes(source) ? [{ ...mount, source }] : [];
  };

  const overrides = Object.entries(project.services).flatMap(([name, service]) => {
    const volumes = service.volumes?.flatMap(asMounted) ?? [];
    return volumes.length > 0 ? [[name, { volumes }]] : [];
  });
  return Object.fromEntries(overrides);
}

/** Names the runtime for each service that has its GPUs from the daemon's default. */
function withGpus(
  overrides: Additions["services"],
  { project }: Source,
  containers: readonly DockerContainer[],
  info: DockerInfo,
): Additions["services"] {
  const users = containers
    .filter((container) => hasDefaultGpus(container, info))
    .map(serviceOf)
    .filter((name) => project.services[name] && !project.services[name].runtime);
  const named = users.map((name) => [name, { ...overrides[name], runtime: "nvidia" }]);
  return { ...overrides, ...Object.fromEntries(named) };
}

/** In a larger cluster, services stay on this machine, which has their ports and files. */
function withPlacement(
  overrides: Additions["services"],
  project: Project | undefined,
  machine: string | undefined,
): Additions["services"] {
  if (machine === undefined) return overrides;
  const deploy = { placement: { constraints: [`node.id == ${machine}`] } };
  const names = Object.keys(project?.services ?? {});
  return Object.fromEntries(names.map((name) => [name, { ...overrides[name], deploy }]));
}

/** Like {@link withPlacement}, for the file that describes the containers. */
function pinnedTo(machine: string | undefined, running: RunningProject): RunningProject {
  if (machine === undefined) return running;
  const services = running.services.map((one) => {
    const { deploy = { resources: {}, placement: {} } } = one.service;
    const constraints = new Set(deploy.placement.constraints).add(`node.id == ${machine}`);
    const placement = { ...deploy.placement, constraints: [...constraints] };
    return { ...one, service: { ...one.service, deploy: { ...deploy, placement } } };
  });
  return { ...running, services };
}
