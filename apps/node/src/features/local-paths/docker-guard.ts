// Checks and removes the guard with which `flotilla migrate` keeps Docker from running a moved project.
import { readFile } from "node:fs/promises";
import type { KnownFinding } from "@flotilla/client";
import {
  BLOCK_LABEL,
  type Footprint,
  MISSING_NETWORK,
  readWrapper,
  writablePaths,
} from "@flotilla/internal/docker-guard";
import type { FeatureContext } from "../feature.js";
import { askDocker, type DockerContainer, runningInDocker } from "./docker-containers.js";

const JOURNAL = "/var/lib/flotilla-migrate/journal.json";

/** The folder and the files with which Docker's Compose ran a project. */
interface ComposeFiles {
  readonly directory: string;
  readonly files: readonly string[];
}

/** The fields of the move's journal that this file reads. */
interface Journal {
  readonly projects: readonly {
    readonly name: string;
    readonly definedNetworks: readonly string[];
    readonly externalNetworks: readonly string[];
    readonly footprint?: Footprint;
    readonly adopted?: object;
    readonly remembered: ComposeFiles;
    readonly volumes: Readonly<Record<string, { readonly name: string }>>;
  }[];
  readonly networks: readonly { readonly network: { readonly Name: string } }[];
  readonly move?: unknown;
}

/** An entry of the Engine API's `GET /networks`. */
interface Network {
  readonly Id: string;
  readonly Name: string;
  readonly Labels: Readonly<Record<string, string>> | null;
}

/** Reports the moved projects whose guard lacks a part. A Docker that is stopped starts nothing. */
export async function guardFindings(context: FeatureContext): Promise<KnownFinding[]> {
  const journal = await readJournal();
  if (journal === undefined || journal.projects.length === 0 || journal.move) return [];
  const networks = await askDocker<Network[]>("GET", "/networks").catch(() => undefined);
  if (networks === undefined) return [];

  // The user may have taken a project back to Docker by hand.
  const inDocker = (await runningInDocker()).map(({ project }) => project);
  const deployed = deployedProjects(context);
  const moved = journal.projects.filter(
    ({ name }) => deployed.has(name) || !inDocker.includes(name),
  );

  const unguarded = new Set<string>();
  for (const path of await writablePaths()) {
    const wrapper = await readWrapper(path);
    for (const { name } of moved) if (!wrapper?.moved.includes(name)) unguarded.add(name);
  }
  const open = journal.networks
    .map(({ network }) => network.Name)
    .filter((name) => isOpen(networks.find(({ Name }) => Name === name)));
  for (const { name, definedNetworks, externalNetworks } of moved) {
    const own = [...definedNetworks, ...externalNetworks];
    if (own.some((network) => open.includes(network))) unguarded.add(name);
  }
  if (unguarded.size === 0) return [];

  const names = [...unguarded].sort();
  const machine = context.config.name;
  return [
    {
      severity: "warning",
      code: "docker-guard-missing",
      where: machine,
      what: `a script's docker command could miss ${names.join(", ")}, which moved from Docker, or start a second copy`,
      hint: `on ${machine}, run flotilla migrate from-docker ${names.join(" ")}`,
    },
  ];
}

/** Returns the containers that Docker runs for projects that have moved. A move in progress has none. */
export async function movedButInDocker(): Promise<DockerContainer[]> {
  const journal = await readJournal();
  if (journal === undefined || journal.move) return [];
  return twinsAmong(await runningInDocker(), journal.projects);
}

/** Returns the twins of moved containers, each with its project. One of `docker run` has only its name. */
export function twinsAmong(
  containers: readonly DockerContainer[],
  moved: readonly Pick<Journal["projects"][number], "name" | "footprint">[],
): DockerContainer[] {
  return containers.flatMap((container) => {
    const project = moved.find(
      ({ name, footprint }) =>
        name === container.project || footprint?.names.includes(container.name),
    );
    return project === undefined ? [] : { ...container, project: project.name };
  });
}

/** Returns the footprints of the projects that have moved from this machine's Docker, by project. */
export async function movedFootprints(): Promise<Map<string, Footprint | undefined>> {
  const projects = (await readJournal())?.projects ?? [];
  return new Map(projects.map(({ name, footprint }) => [name, footprint]));
}

/** Returns the names of the volumes of which Docker has only an old copy. A move in progress has none. */
export async function movedVolumes(): Promise<string[]> {
  const journal = await readJournal();
  if (journal === undefined || journal.move) return [];
  return journal.projects.flatMap(({ volumes, footprint }) => [
    ...Object.values(volumes).map(({ name }) => name),
    ...(footprint?.volumes ?? []),
  ]);
}

/** Returns the files of the moved projects, by project. A container of `docker run` had none. */
export async function movedComposeFiles(): Promise<Map<string, ComposeFiles>> {
  const projects = (await readJournal())?.projects.filter(({ adopted }) => !adopted) ?? [];
  return new Map(projects.map(({ name, remembered }) => [name, remembered]));
}

/** Removes the guard's networks from Docker, and from its old containers. Throws if Docker is stopped. */
export async function removeGuardFromDocker(): Promise<void> {
  const networks = await askDocker<Network[]>("GET", "/networks");
  for (const { Id, Labels } of networks) {
    if (Labels?.[BLOCK_LABEL] !== undefined) await askDocker("DELETE", `/networks/${Id}`);
  }

  const query = new URLSearchParams({
    all: "1",
    filters: JSON.stringify({ network: [MISSING_NETWORK] }),
  });
  for (const { Id } of await askDocker<{ Id: string }[]>("GET", `/containers/json?${query}`)) {
    const body = { Container: Id, Force: true };
    await askDocker("POST", `/networks/${MISSING_NETWORK}/disconnect`, { body });
  }
}

/** Tells whether a moved network's name is free, or Compose has made that network again. */
function isOpen(namesake: Network | undefined): boolean {
  return namesake === undefined || namesake.Labels?.["com.docker.compose.project"] !== undefined;
}

function deployedProjects({ view, models }: FeatureContext): Set<string | undefined> {
  const units = [...view.units].map(([name, unit]) => models.get(name, unit.value));
  // A folder of the same name has not moved from Docker.
  const services = units.filter(({ isComposeService }) => isComposeService);
  return new Set(services.map(({ compose }) => compose?.project));
}

async function readJournal(): Promise<Journal | undefined> {
  try {
    const journal = JSON.parse(await readFile(JOURNAL, "utf8")) as Journal & { version: number };
    return journal.version === 1 ? journal : undefined;
  } catch {
    // Most machines have none, and `flotilla migrate` reports a damaged one.
    return undefined;
  }
}
