import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Project } from "@flotilla/compose";
import { CliError } from "../../errors.js";
import { projectOfUnit } from "../cluster/projects.js";
import { planSpace, planVolumes, type VolumeMove } from "../data/index.js";
import { readDaemonSettings } from "../docker/daemon-settings.js";
import { nameOf, projectOf } from "../docker/labels.js";
import type { DockerContainer, DockerNetwork } from "../docker/types.js";
import { guardRows } from "../guard/rows.js";
import { type ImageMove, planImages } from "../images/index.js";
import type { JournalState } from "../journal/records.js";
import { daemonRows } from "../plan/daemon-defaults.js";
import { refuseCompanions, withCompanions, withoutIdle } from "../plan/groups.js";
import { rerunRefusals } from "../plan/host-jobs/index.js";
import { type Identities, identityNote, planIdentities } from "../plan/identities.js";
import { type Inventory, stateRefusals, takeInventory } from "../plan/inventory.js";
import { isRestricted, planNetworks, type SavedNetwork } from "../plan/networks.js";
import { bridgeLimits } from "../plan/port-addresses.js";
import {
  type Plan,
  type Row,
  refusalOfError,
  refusedIn,
  rowOfRemark,
  spaceRow,
} from "../plan/rows.js";
import { stayingRows } from "../plan/staying.js";
import type { Session } from "../session.js";
import { adoptNamed } from "./adoption.js";
import { describe } from "./describe.js";
import { type Candidate, examine } from "./examine.js";
import { placementRefusals } from "./placement.js";
import { selectProjects } from "./selection.js";

/** A move from Docker that has not begun. */
export interface ArrivalPlan extends Plan {
  readonly candidates: readonly Candidate[];
  readonly networks: readonly SavedNetwork[];
  /** Docker's networks that only have the names of moved ones. */
  readonly standIns: readonly DockerNetwork[];
  /** The names and addresses to keep, by project. */
  readonly identities: ReadonlyMap<string, Identities>;
  readonly volumes: readonly VolumeMove[];
  readonly images: readonly ImageMove[];
  readonly managers: readonly DockerContainer[];
  /** All containers of Docker. */
  readonly containers: readonly DockerContainer[];
}

/** Plans the move of the named projects, or of all, without those in `except`. It changes nothing. */
export async function planArrival(
  session: Session,
  names: readonly string[],
  except: readonly string[] = [],
): Promise<ArrivalPlan> {
  const { api, docker } = session;
  const wanted = await adoptNamed(session, names);
  const containers = await docker.containers();
  const moved = await movedProjects(session, containers);
  const inventory = takeInventory(containers, moved);
  const dockerVolumes = await docker.volumes();
  const selected = selectProjects({ names: wanted, except }, inventory, moved, dockerVolumes);
  const selection = withCompanions(selected, inventory.ties, except);
  const arrived = arrivedWith(session.journal.state, moved);

  // Examine each project, and then the resources that they share.
  const examined = await examineAll(session, selection.projects, inventory);
  const pairs = examined.candidates.flatMap((candidate) => candidate.pairs);
  const projectsOf = (some: readonly Candidate[]): Project[] =>
    some.map(({ read }) => read.project);
  const facts = {
    networks: await docker.networks(),
    containers: inventory.all,
    cluster: await api.network(),
    moved: arrived.networks,
  };
  const data = await planVolumes(
    session,
    "from-docker",
    pairs,
    examined.candidates.map((candidate) => candidate.moved),
    arrived.volumes,
  );
  const software = await planImages(session, pairs);
  const adopted = pairs.filter(({ container }) => docker.adopted.has(container.Id));
  const findings = [
    ...selection.rows,
    ...examined.rows,
    ...(await rerunRefusals(adopted)),
    ...planNetworks(projectsOf(examined.candidates), facts).rows,
    ...[...data.remarks, ...software.remarks].map(rowOfRemark),
  ];
  const refuseTied = (): void => {
    const staying = new Set([...refusedIn(findings), ...except]);
    const idle = [...staying].filter((name) =>
      inventory.projects.get(name)?.every(({ State }) => !State.Running),
    );
    const restricted = facts.networks.filter(isRestricted).map(({ Name }) => Name);
    const ties = withoutIdle(inventory.ties, idle, restricted);
    findings.push(...refuseCompanions(selection.projects, staying, ties));
  };
  refuseTied();

  // Place the remaining projects together.
  const remaining = examined.candidates.filter(({ moved }) => !refusedIn(findings).has(moved.name));
  findings.push(...(await placementRefusals(session, remaining, facts)));
  refuseTied();

  // Keep the projects that nothing has refused.
  const refused = refusedIn(findings);
  const candidates = examined.candidates.filter(({ moved }) => !refused.has(moved.name));
  const volumes = data.volumes.filter(({ project }) => !refused.has(project));
  const images = software.images.filter(({ project }) => !refused.has(project));
  const { networks, standIns } = planNetworks(projectsOf(candidates), facts);
  const space = await planSpace(session, "from-docker", volumes, images);

  const identities = new Map<string, Identities>();
  for (const { read, pairs: own } of candidates) {
    const planned = planIdentities(read.project, own, { networks });
    identities.set(read.project.name, planned.identities);
    findings.push(...planned.rows);
  }
  if (candidates.length > 0) findings.push(identityNote(networks));

  const { managers } = inventory;
  const rows = [
    ...inventory.rows,
    ...findings.filter(({ action, subject }) => action === "refuse" || !refused.has(subject)),
  ];
  for (const name of moved)
    rows.push({ action: "stay", subject: name, text: "it has already moved to Flotilla" });
  for (const candidate of candidates) rows.push(...(await describe(docker, candidate, volumes)));
  if (candidates.length > 0) rows.push(...managers.map(managerRow), spaceRow(space));

  if (candidates.length > 0) {
    const settings = await readDaemonSettings(docker.socket, session.info);
    rows.push(...daemonRows(settings, session.info, inventory.all, bridgeLimits(facts.networks)));
  }

  const projects = candidates.map(({ moved }) => moved.name);
  const arriving = candidates.map(({ moved }) => moved);
  if (arriving.length > 0) rows.push(...(await guardRows(session, arriving, networks, containers)));
  const moving = {
    projects,
    containers: candidates.flatMap((candidate) => candidate.pairs.map((pair) => pair.container)),
    volumes,
    networks: [...networks.map(({ network }) => network), ...standIns].map(({ Name }) => Name),
  };
  const holdings = { inventory, volumes: dockerVolumes, networks: facts.networks, moved, moving };
  rows.push(...stayingRows(holdings, rows));
  return {
    projects,
    rows,
    space,
    candidates,
    networks,
    standIns,
    identities,
    volumes,
    images,
    managers,
    containers,
  };
}

/** Returns the networks and the names of the volumes that Flotilla has taken over with these projects. */
function arrivedWith(
  state: JournalState,
  names: readonly string[],
): { networks: SavedNetwork[]; volumes: string[] } {
  const projects = state.projects.filter(({ name }) => names.includes(name));
  const used = projects.flatMap((one) => [...one.definedNetworks, ...one.externalNetworks]);
  return {
    networks: state.networks.filter(({ network }) => used.includes(network.Name)),
    volumes: projects.flatMap(({ volumes }) => Object.values(volumes).map(({ name }) => name)),
  };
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

async function examineAll(
  session: Session,
  names: readonly string[],
  inventory: Inventory,
): Promise<{ candidates: Candidate[]; rows: Row[] }> {
  const machines = await session.api.machines();
  const limits = bridgeLimits(await session.docker.networks());
  const candidates: Candidate[] = [];
  const rows: Row[] = [];
  const scratch = await mkdtemp(join(tmpdir(), "flotilla-migrate-"));
  try {
    for (const name of names) {
      rows.push(...stateRefusals(name, inventory.projects.get(name) ?? []));
      await examine(session, name, { inventory, machines, limits, scratch }).then(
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
