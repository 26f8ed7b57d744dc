import type { Client } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { deployedServices } from "@flotilla/deploy/internal";
import { type ContainerSection, loadUnit, parseUnitFile } from "@flotilla/units";
import { CliError } from "../errors.js";
import type { DockerClient } from "./docker/client.js";
import { composeLabel } from "./docker/labels.js";
import type { DockerContainer } from "./docker/types.js";

/** The two engines of this server. */
export interface Sides {
  readonly api: Client;
  readonly docker: DockerClient;
  /** This server's machine ID. */
  readonly machine: string;
  /** Prints a line about a long step. */
  readonly progress: (line: string) => void;
}

export type Direction = "from-docker" | "to-docker";

/** A fact about a project that its plan must show. */
export interface Remark {
  readonly project: string;
  readonly message: string;
  readonly hint: string;
  /** The project cannot move. */
  readonly refuses: boolean;
}

/** A container of Docker, and the unit that corresponds to it. */
export interface Pair {
  readonly project: string;
  readonly service: string;
  readonly container: DockerContainer;
  readonly unit: string;
  readonly content: string;
}

/** The units of a service, and their file. */
interface ServiceUnits {
  readonly service: string;
  readonly instances: readonly string[];
  readonly content: string;
}

/** Selects a service's containers, in the order of their numbers. */
export function replicasOf(
  containers: readonly DockerContainer[],
  project: string,
  service: string,
): DockerContainer[] {
  const numberOf = (container: DockerContainer): number =>
    Number(composeLabel(container, "container-number"));
  return containers
    .filter((container) => composeLabel(container, "project") === project)
    .filter((container) => composeLabel(container, "service") === service)
    .filter((container) => composeLabel(container, "oneoff") !== "True")
    .sort((a, b) => numberOf(a) - numberOf(b));
}

/** Pairs each service's containers with its instances in order, because Docker's numbers may have gaps. */
export function pairContainers(
  project: string,
  containers: readonly DockerContainer[],
  services: readonly ServiceUnits[],
): Pair[] {
  return services.flatMap(({ service, instances, content }) => {
    const own = replicasOf(containers, project, service);
    return instances.flatMap((unit, index) => {
      const container = own[index];
      return container ? { project, service, container, unit, content } : [];
    });
  });
}

/** Pairs a project's present containers in Docker with its deployed units. */
export async function pairDeployed({ api, docker }: Sides, project: string): Promise<Pair[]> {
  const containers = await docker.containers({ label: [`com.docker.compose.project=${project}`] });
  return pairContainers(project, containers, await deployedUnits(api, project));
}

/** Returns the deployed services of a project that have instances. Their files include the pins. */
export async function deployedUnits(api: Client, project: string): Promise<ServiceUnits[]> {
  const services: ServiceUnits[] = [];
  const units = (await api.units()).filter(({ folder }) => folder === undefined);
  for (const [service, deployed] of deployedServices(units, project)) {
    const instances = deployed.instances.map(({ name }) => name);
    const first = instances[0] && (await api.findUnit(instances[0]));
    if (first) services.push({ service, instances, content: first.content });
  }
  return services;
}

/** Returns the [Container] section of a unit. */
export function sectionOf({ unit, content }: Pick<Pair, "unit" | "content">): ContainerSection {
  const section = loadUnit(unit, parseUnitFile(splitPins(content).source)).unit?.container;
  if (section === undefined) throw new CliError(`cannot move ${unit}: it is not a container`);
  return section;
}
