// Decides whether one project can move, and with which settings.
import { existsSync } from "node:fs";
import { posix } from "node:path";
import type { MachineInfo } from "@flotilla/client";
import type { Mount, Project } from "@flotilla/compose";
import type { ReadProject } from "@flotilla/deploy/internal";
import { checkOwners } from "@flotilla/deploy/internal";
import { CliError } from "../../errors.js";
import {
  convert,
  countByService,
  type Deployable,
  declaredVolumesOf,
  requireInPlace,
  unitsOf,
} from "../cluster/projects.js";
import { nameOf } from "../docker/labels.js";
import { readContainerFile } from "../docker/read-file.js";
import type { DockerContainer } from "../docker/types.js";
import { requireImage } from "../images/index.js";
import { type Additions, optionsOf, writeAdditions } from "../journal/folders.js";
import { type MovedProject, savedContainer } from "../journal/records.js";
import { networkRolesOf } from "../plan/creation-order.js";
import { findDrift, type Observed } from "../plan/drift.js";
import { type Inventory, isOneOff, serviceOf } from "../plan/inventory.js";
import { type Location, locateFiles } from "../plan/locate.js";
import { refuseFilteredPorts, refuseHiddenAddresses } from "../plan/port-addresses.js";
import { recoverProject } from "../plan/recover-project.js";
import { isManager } from "../plan/roles.js";
import { someOf } from "../plan/rows.js";
import type { Session } from "../session.js";
import { type Pair, pairContainers } from "../sides.js";
import { planSocketAccess } from "./socket-access.js";

/** A project that Flotilla can run. */
export interface Candidate {
  /** Its record, still without the files of its `additions`. */
  readonly moved: MovedProject;
  readonly additions: Additions;
  readonly location: Location;
  readonly read: ReadProject;
  readonly pairs: readonly Pair[];
}

/** The facts that all projects are examined with. */
export interface Survey {
  readonly inventory: Inventory;
  readonly machines: readonly MachineInfo[];
  /** The host's firewall applies to Docker's published ports. */
  readonly filtersPorts: boolean;
  /** A private temporary directory. */
  readonly scratch: string;
}

/** Returns the files and replicas with which a moved project is deployed. */
export function deployableOf(
  project: Pick<MovedProject, "remembered" | "profiles" | "replicas">,
): Deployable {
  return {
    options: optionsOf(project),
    environment: project.remembered.identity,
    replicas: project.replicas,
  };
}

/** Examines a project without changing anything. Throws the reason if it cannot move. */
export async function examine(session: Session, name: string, survey: Survey): Promise<Candidate> {
  const { api, context, docker, environment: shell } = session;
  const { inventory, scratch } = survey;
  if ((await unitsOf(api, name)).length > 0) {
    const hint = `if Docker has the present data, first run flotilla compose -p ${name} down`;
    throw new CliError("Flotilla already has a project of this name", { hint });
  }

  // Load the files as Docker has.
  const all = inventory.projects.get(name) ?? [];
  const regular = all.filter((container) => !isOneOff(container));
  const location = locateFiles(regular, inventory.all, existsSync);
  const observed = await Promise.all(
    regular.map(async (container) => ({
      container,
      image: (await requireImage(docker, container)).Config ?? {},
      dropsMemoryLimits: session.info.MemoryLimit === false,
    })),
  );
  const { project, remembered, profiles, variables } = await recoverProject({
    name,
    location,
    observed,
    shell,
    readInside: ({ Id }, path) => readContainerFile(docker, Id, path),
  });

  // Convert them with the settings that they lack, and compare the result with the containers.
  const containers = withoutOrphans(project, regular);
  const replicas = countByService(containers.map(serviceOf));
  const pinnedTo = survey.machines.length > 1 ? session.machine : undefined;
  const additions = { variables, services: overridesOf(project, location, containers, pinnedTo) };
  const trial = await writeAdditions(scratch, remembered, additions);
  const read = await convert(context, deployableOf({ remembered: trial, profiles, replicas }));
  refuseDrift(read.project, observed);
  for (const container of containers) {
    refuseHiddenAddresses(container);
    if (survey.filtersPorts) refuseFilteredPorts(container);
  }
  requireInPlace(read);
  await checkOwners({ api, warn: () => undefined }, read.project, read.services);

  const pairs = pairContainers(name, containers, read.services);
  const moved = {
    name,
    remembered,
    profiles,
    replicas,
    containers: all.map(savedContainer),
    ...unitStates(pairs, read.services),
    volumes: declaredVolumesOf(read),
    ...networkRolesOf(read.project),
    ...planSocketAccess(read.project, containers, (await api.dockerSocket.get()).grants ?? []),
    images: [],
  };
  return { moved, additions, location, read, pairs };
}

/** Decides which units start, and which count as completed. All others stay stopped. */
export function unitStates(
  pairs: readonly Pair[],
  services: ReadProject["services"],
): Pick<MovedProject, "running" | "completed"> {
  const jobs = services
    .filter(({ mode, timer }) => mode === "job" && !timer)
    .map(({ service }) => service);
  const running = pairs.filter(({ container }) => container.State.Running && !isManager(container));
  const completed = pairs.filter(
    ({ service, container: { State } }) =>
      jobs.includes(service) && State.Status === "exited" && State.ExitCode === 0,
  );
  return { running: running.map(({ unit }) => unit), completed: completed.map(({ unit }) => unit) };
}

/** Leaves out the containers whose services the files lack. Throws if one of them runs, or no other is left. */
function withoutOrphans(
  project: Project,
  containers: readonly DockerContainer[],
): DockerContainer[] {
  const defined = containers.filter((container) =>
    Object.hasOwn(project.services, serviceOf(container)),
  );
  const orphan = containers.find(
    (container) =>
      !defined.includes(container) && (container.State.Running || defined.length === 0),
  );
  if (orphan === undefined) return defined;
  throw new CliError(`its files have drifted: they lack the service of ${nameOf(orphan)}`, {
    hint: "put the service back, or run docker compose up -d --remove-orphans",
  });
}

function refuseDrift(project: Project, observed: readonly Observed[]): void {
  const differences = observed.flatMap((one) => {
    const service = project.services[serviceOf(one.container)];
    const drift = service ? findDrift(project, service, one) : [];
    return drift.length > 0 ? `${nameOf(one.container)} differs in ${someOf(drift)}` : [];
  });
  if (differences.length === 0) return;
  throw new CliError(`its files have drifted: ${differences.join("; ")}`, {
    hint: `make the files in ${project.directory} match, or apply them with docker compose up -d`,
  });
}

/** Returns the Compose keys that keep each service on its data, and in a larger cluster on this machine. */
function overridesOf(
  project: Project,
  { directory, manager }: Location,
  containers: readonly DockerContainer[],
  machine: string | undefined,
): Additions["services"] {
  // Docker took a relative path from the manager's view of the folder, and looked for that on the host.
  const sources = containers.flatMap(({ Mounts }) => Mounts.map(({ Source }) => Source));
  const asMounted = (mount: Mount): Mount[] => {
    if (
      manager === undefined ||
      mount.type !== "bind" ||
      !mount.source ||
      sources.includes(mount.source)
    )
      return [];
    const source = posix.resolve(manager.directory, posix.relative(directory, mount.source));
    return sources.includes(source) ? [{ ...mount, source }] : [];
  };

  const overrides = Object.entries(project.services).map(([name, service]) => {
    const volumes = service.volumes?.flatMap(asMounted) ?? [];
    const deploy = machine && { placement: { constraints: [`node.id == ${machine}`] } };
    return [name, { ...(volumes.length > 0 && { volumes }), ...(deploy && { deploy }) }] as const;
  });
  return Object.fromEntries(overrides.filter(([, keys]) => Object.keys(keys).length > 0));
}
