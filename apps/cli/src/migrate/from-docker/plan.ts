import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Project } from "@flotilla/compose";
import { CliError } from "../../errors.js";
import { projectOfUnit } from "../cluster/projects.js";
import { planSpace, planVolumes, type VolumeMove } from "../data/index.js";
import { nameOf, projectOf } from "../docker/labels.js";
import type { DockerContainer } from "../docker/types.js";
import { type ImageMove, planImages } from "../images/index.js";
import { refuseCompanions, withCompanions } from "../plan/groups.js";
import { hostJobRows } from "../plan/host-jobs.js";
import { type Inventory, stateRefusals, takeInventory } from "../plan/inventory.js";
import type { SavedNetwork } from "../plan/networks.js";
import { planNetworks } from "../plan/networks.js";
import { leavesFirewallAlone } from "../plan/port-addresses.js";
import {
  type Plan,
  type Row,
  refusalOfError,
  refusedIn,
  rowOfRemark,
  spaceRow,
} from "../plan/rows.js";
import type { Session } from "../session.js";
import { describe } from "./describe.js";
import { type Candidate, examine } from "./examine.js";

/** A move from Docker that has not begun. */
export interface ArrivalPlan extends Plan {
  readonly candidates: readonly Candidate[];
  readonly networks: readonly SavedNetwork[];
  readonly volumes: readonly VolumeMove[];
  readonly images: readonly ImageMove[];
  readonly managers: readonly DockerContainer[];
}

/** Plans the move of the named projects, or of all. It changes nothing. */
export async function planArrival(
  session: Session,
  names: readonly string[],
): Promise<ArrivalPlan> {
  const { api, docker } = session;
  const containers = await docker.containers();
  const moved = await movedProjects(session, containers);
  const inventory = takeInventory(containers, moved);
  const selection = withCompanions(selectProjects(names, inventory, moved), inventory.ties);

  // Examine each project, and then the resources that they share.
  const examined = await examineAll(session, selection.projects, inventory);
  const pairs = examined.candidates.flatMap((candidate) => candidate.pairs);
  const projectsOf = (some: readonly Candidate[]): Project[] =>
    some.map(({ read }) => read.project);
  const facts = {
    networks: await docker.networks(),
    containers: inventory.all,
    cluster: await api.network(),
  };
  const data = await planVolumes(
    session,
    "from-docker",
    pairs,
    examined.candidates.map((candidate) => candidate.moved),
  );
  const software = await planImages(session, pairs);
  const findings = [
    ...selection.rows,
    ...examined.rows,
    ...planNetworks(projectsOf(examined.candidates), facts).rows,
    ...[...data.remarks, ...software.remarks].map(rowOfRemark),
  ];
  findings.push(...refuseCompanions(selection.projects, refusedIn(findings), inventory.ties));

  // Keep the projects that nothing has refused.
  const refused = refusedIn(findings);
  const candidates = examined.candidates.filter(({ moved }) => !refused.has(moved.name));
  const volumes = data.volumes.filter(({ project }) => !refused.has(project));
  const images = software.images.filter(({ project }) => !refused.has(project));
  const { networks } = planNetworks(projectsOf(candidates), facts);
  const space = await planSpace(session, "from-docker", volumes, images);

  const { managers } = inventory;
  const rows = [
    ...inventory.rows,
    ...findings.filter(({ action, subject }) => action === "refuse" || !refused.has(subject)),
  ];
  for (const name of moved)
    rows.push({ action: "stay", subject: name, text: "it has already moved to Flotilla" });
  for (const candidate of candidates) rows.push(...(await describe(docker, candidate, volumes)));
  if (candidates.length > 0)
    rows.push(...managers.map(managerRow), ...(await hostJobRows()), spaceRow(space));

  const projects = candidates.map(({ moved }) => moved.name);
  return { projects, rows, space, candidates, networks, volumes, images, managers };
}

/** Returns the projects that have moved, without those that the user has taken back to Docker by hand. */
export async function movedProjects(
  { api, journal }: Session,
  containers: readonly DockerContainer[],
): Promise<string[]> {
  const inFlotilla = (await api.units()).map(projectOfUnit);
  const inDocker = containers.filter(({ State }) => State.Running).map(projectOf);
  return journal.state.projects
    .map(({ name }) => name)
    .filter((name) => inFlotilla.includes(name) || !inDocker.includes(name));
}

function selectProjects(
  names: readonly string[],
  { projects }: Inventory,
  moved: readonly string[],
): string[] {
  const known = [...projects.keys()].sort();
  if (names.length === 0) return known;

  const wanted = names.filter((name) => !moved.includes(name));
  const unknown = wanted.find((name) => !projects.has(name));
  if (unknown === undefined) return wanted;
  throw new CliError(`Docker has no project ${unknown} that could move`, {
    code: "not-found",
    hint:
      known.length > 0
        ? `its projects are ${known.join(", ")}`
        : "a project needs containers; docker compose create makes them",
  });
}

async function examineAll(
  session: Session,
  names: readonly string[],
  inventory: Inventory,
): Promise<{ candidates: Candidate[]; rows: Row[] }> {
  const machines = await session.api.machines();
  const filtersPorts = leavesFirewallAlone(await session.docker.networks());
  const candidates: Candidate[] = [];
  const rows: Row[] = [];
  const scratch = await mkdtemp(join(tmpdir(), "flotilla-migrate-"));
  try {
    for (const name of names) {
      rows.push(...stateRefusals(name, inventory.projects.get(name) ?? []));
      await examine(session, name, { inventory, machines, filtersPorts, scratch }).then(
        (candidate) => candidates.push(candidate),
        (error: unknown) => rows.push(refusalOfError(name, error)),
      );
    }
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
  return { candidates, rows };
}

/** Throws for a manager that a stop would delete. */
function managerRow(manager: DockerContainer): Row {
  const subject = nameOf(manager);
  if (!manager.HostConfig.AutoRemove)
    return {
      action: "stop",
      subject,
      text: "it manages Docker's containers, and could start the old ones",
    };
  throw new CliError(
    `cannot stop ${subject}, which could start the old containers: its --rm would delete it`,
    {
      hint: `save its data, and run docker stop ${subject}`,
    },
  );
}
