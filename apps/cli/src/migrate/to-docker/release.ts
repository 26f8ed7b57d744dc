// Gives up moved projects that Flotilla no longer runs, without copying their data to Docker.
import { isActiveDeployment } from "@flotilla/client/internal";
import { withDetails } from "../../containers/details.js";
import { listMovableContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { unitsOf } from "../cluster/projects.js";
import { containersOfProjects, revive } from "../docker/lifecycle.js";
import { rivalError } from "../docker/network-owners.js";
import { readPresent } from "../docker/networks.js";
import { reroute } from "../guard/projects.js";
import {
  type Departure,
  type LeavingProject,
  type MovedProject,
  networksOf,
  newMoveId,
  savedContainer,
} from "../journal/records.js";
import { note, type Row, someOf } from "../plan/rows.js";
import type { Session } from "../session.js";
import { backupRows } from "./backups.js";
import { closeDeparture, removeFromFlotilla, reopenDocker } from "./switch.js";

/** A release that has not begun. */
export interface Release {
  readonly leaving: readonly LeavingProject[];
  readonly rows: readonly Row[];
}

/** Plans the release of the named projects. It changes nothing, and throws if one cannot be released. */
export async function planRelease(session: Session, names: readonly string[]): Promise<Release> {
  const { api, docker, journal } = session;
  // A project that a script has taken down for a moment looks the same, so the user must name each.
  if (names.length === 0) throw new CliError("--release needs project names", { exitCode: 2 });
  const projects = [...new Set(names)].map((name) => movedProject(session, name));
  await requireDown(session, projects);

  const staying = journal.state.projects.filter((project) => !projects.includes(project));
  const containers = await withDetails(api, await listMovableContainers(api));
  const needed = [...staying.flatMap(networkNames), ...containers.flatMap((one) => one.networks)];

  const leaving: LeavingProject[] = [];
  const rows: Row[] = [];
  for (const project of projects) {
    const { name, volumes, images, containers: saved } = project;
    const networks = networkNames(project).filter((network) => !needed.includes(network));
    leaving.push({ name, running: [], networks, volumes, images, containers: saved });
    rows.push(
      ...releaseRows(
        name,
        networkNames(project).filter((one) => needed.includes(one)),
      ),
    );
  }

  const restored = networksOf(journal.state, leaving);
  const rival = rivalError(restored, restored, await readPresent(docker, leaving));
  if (rival) throw rival;
  return { leaving, rows: [...rows, ...(await backupRows(session, leaving))] };
}

/** Carries out a release. It can be repeated, because the journal forgets the projects last. */
export async function runRelease(session: Session, { leaving }: Release): Promise<void> {
  const { docker, say } = session;
  await reroute(session, leaving, { from: "flotilla", to: "neither" });
  try {
    // A script may have started one while the command waited for consent.
    await requireDown(session, leaving);
  } catch (error) {
    await reroute(session, leaving, { from: "neither", to: "flotilla" });
    throw error;
  }

  const move: Departure = {
    direction: "to-docker",
    step: "remove",
    id: newMoveId(),
    projects: leaving,
    volumes: [],
    kept: [],
  };
  await removeFromFlotilla(session, move);

  await reopenDocker(session, leaving);

  // With its restart policy, a stopped container of a retired project would start at the next boot.
  const running = (await containersOfProjects(docker, leaving)).filter(
    ({ State }) => State.Running,
  );
  await revive(session, running.map(savedContainer));

  await reroute(session, leaving, { from: "neither", to: "docker" });
  await closeDeparture(session, move);
  say(`Docker can run ${leaving.map(({ name }) => name).join(", ")} again. No data was copied.`);
}

function movedProject({ journal }: Session, name: string): MovedProject {
  const project = journal.state.projects.find((one) => one.name === name);
  if (project) return project;
  throw new CliError(`cannot release ${name}: this server has no record that it came from Docker`, {
    code: "not-found",
  });
}

async function requireDown(
  { api }: Session,
  projects: readonly { readonly name: string }[],
): Promise<void> {
  for (const { name } of projects) {
    const deployments = await api.deployments.list(name);
    const units = await unitsOf(api, name);
    if (units.length === 0 && !deployments.some(isActiveDeployment)) continue;
    throw new CliError(`cannot release ${name}: it is deployed in Flotilla`, {
      hint: `leave out --release to give Docker its present data, or first run flotilla compose -p ${name} down`,
    });
  }
}

function networkNames({ definedNetworks, externalNetworks }: MovedProject): string[] {
  return [...definedNetworks, ...externalNetworks];
}

function releaseRows(name: string, shared: readonly string[]): Row[] {
  const rows: Row[] = [
    { action: "guard", subject: name, text: "its Compose commands will reach Docker again" },
    note(
      name,
      "Docker's volumes do not get the data that it has written in Flotilla",
      "Flotilla keeps its volumes until you run flotilla volume rm",
    ),
    note(
      name,
      "Docker's stopped containers stay stopped, and without their restart policies",
      "docker compose up -d --force-recreate starts it",
    ),
  ];
  if (shared.length > 0) {
    const text = `other projects in Flotilla use ${someOf(shared)}, on which Docker still starts no container`;
    rows.push(note(name, text));
  }
  return rows;
}
