// Sorts Docker's containers into those that can move, those that stop and those that stay.
import { composeLabel, nameOf, projectOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import { assignments, loneOwner, type Member, type Ties, tiesOf } from "./groups.js";
import { isManager } from "./roles.js";
import { type Row, refusal } from "./rows.js";

/** The containers of a Docker. */
export interface Inventory {
  readonly all: readonly DockerContainer[];
  /** The containers of each project that could move, with those of `compose run`. */
  readonly projects: ReadonlyMap<string, readonly DockerContainer[]>;
  /** The managers and updaters that run, or will after a boot. */
  readonly managers: readonly DockerContainer[];
  readonly ties: Ties;
  /** The rows of the containers that belong to none of `projects`. */
  readonly rows: readonly Row[];
}

/** `moved` names the projects whose containers are only kept for the way back. */
export function takeInventory(
  all: readonly DockerContainer[],
  moved: readonly string[],
): Inventory {
  const byProject = new Map<string, DockerContainer[]>();
  const lone: DockerContainer[] = [];
  for (const container of all) {
    const project = projectOf(container);
    if (project === undefined) lone.push(container);
    else if (!moved.includes(project)) byProject.getOrInsert(project, []).push(container);
  }

  const projects = new Map(
    [...byProject].filter(([, own]) =>
      own.some((container) => !isManager(container) && !isOneOff(container)),
    ),
  );
  const managers = all
    .filter(isManager)
    .filter(({ State, HostConfig }) => State.Running || HostConfig.RestartPolicy.Name === "always");
  const staying = lone.filter((container) => !managers.includes(container));
  const tied = [...[...projects.values()].flat(), ...staying.filter(({ State }) => State.Running)];
  const ties = tiesOf(tied.map((container) => memberOf(container, all)));
  return { all, projects, managers, ties, rows: staying.map(stayRow) };
}

/** Tells whether a container comes from `docker compose run`. */
export function isOneOff(container: DockerContainer): boolean {
  return composeLabel(container, "oneoff") === "True";
}

export function serviceOf(container: DockerContainer): string {
  return composeLabel(container, "service") ?? "";
}

/** Refuses a project for each container whose state a move would lose. */
export function stateRefusals(project: string, containers: readonly DockerContainer[]): Row[] {
  return containers.flatMap((container) => {
    const name = nameOf(container);
    const { Status, Running } = container.State;
    if (Running && isOneOff(container))
      return refusal(
        project,
        `the one-off container ${name} is running`,
        `wait for its end, or run docker stop ${name}`,
      );
    if (Status === "paused")
      return refusal(project, `${name} is paused`, `run docker unpause ${name}`);
    if (Status === "restarting")
      return refusal(project, `${name} keeps restarting`, `fix it, or run docker stop ${name}`);
    if (Status === "dead" || Status === "removing")
      return refusal(project, `${name} is half removed`, `run docker rm ${name}`);
    return [];
  });
}

function stayRow(container: DockerContainer): Row {
  const swarmService = container.Config.Labels?.["com.docker.swarm.service.name"];
  const row = { action: "stay", subject: nameOf(container) } as const;
  if (swarmService === undefined) {
    const hint = `flotilla migrate from-docker ${row.subject} moves it, and generates one`;
    const text = "it was started by docker run, without a Compose file";
    return isManager(container) ? { ...row, text } : { ...row, text, hint };
  }
  const hint = "deploy the stack's file with flotilla compose up";
  return { ...row, text: `it is a task of the Swarm service ${swarmService}`, hint };
}

/** Tells whether a container has the network namespace of another. */
export function joins({ HostConfig }: DockerContainer, other: DockerContainer): boolean {
  return [other.Id, nameOf(other)].some((name) => HostConfig.NetworkMode === `container:${name}`);
}

function memberOf(container: DockerContainer, all: readonly DockerContainer[]): Member {
  const { Config, Mounts } = container;
  const provider = all.find((other) => joins(container, other));
  return {
    owner: projectOf(container) ?? loneOwner(nameOf(container)),
    image: Config.Image,
    networks: Object.keys((provider ?? container).NetworkSettings.Networks ?? {}),
    namespace: nameOf(provider ?? container),
    volumes: Mounts.flatMap(({ Name }) => Name ?? []),
    settings: [...assignments(Config.Labels), ...(Config.Env ?? [])],
  };
}
