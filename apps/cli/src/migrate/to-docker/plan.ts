import { type Detailed, withDetails } from "../../containers/details.js";
import { listMovableContainers } from "../../containers/names.js";
import { CliError } from "../../errors.js";
import { bytes } from "../../output/times.js";
import { isStopped } from "../../projects/containers.js";
import { projectOfUnit } from "../cluster/projects.js";
import {
  type MeasuredVolume,
  measureAnonymousVolumes,
  planSpace,
  planVolumes,
  type VolumeMove,
} from "../data/index.js";
import { nameOf } from "../docker/labels.js";
import { containersOfProjects } from "../docker/lifecycle.js";
import type { LeavingProject } from "../journal/records.js";
import { creationRounds } from "../plan/creation-order.js";
import {
  assignments,
  loneOwner,
  type Member,
  refuseCompanions,
  tiesOf,
  withCompanions,
} from "../plan/groups.js";
import { flotillaCallRows } from "../plan/host-jobs/index.js";
import {
  counted,
  note,
  type Plan,
  type Row,
  refusalOfError,
  refusedIn,
  rowOfRemark,
  spaceRow,
} from "../plan/rows.js";
import type { Session } from "../session.js";
import { pairDeployed } from "../sides.js";
import { backupRows } from "./backups.js";
import { type Examined, examine } from "./examine.js";
import { networkRefusals } from "./networks.js";
import { startRefusals } from "./start-refusals.js";
import { subnetRefusals } from "./subnets.js";

const LAYER_NOTE = note(
  "all",
  "Flotilla's containers are removed, with the files that they have written outside their mounts",
  "flotilla compose cp copies such files first",
);

/** An address that is pinned in a container would keep that from starting once another has got it. */
const ADDRESS_NOTE = note(
  "all",
  "Docker assigns the addresses that no file fixes in the order of the starts, as after a boot",
  "check the sites of a proxy that name a container's address",
);

/** A move to Docker that has not begun. */
export interface DeparturePlan extends Plan {
  readonly leaving: readonly LeavingProject[];
  readonly volumes: readonly VolumeMove[];
}

/** Plans the way back of the named projects, or of all that have moved. It changes nothing. */
export async function planDeparture(
  session: Session,
  names: readonly string[],
): Promise<DeparturePlan> {
  const { api } = session;
  const containers = await withDetails(api, await listMovableContainers(api));
  const containersOf = (name: string): Detailed[] =>
    containers.filter(({ unit }) => projectOfUnit(unit) === name);
  const ties = tiesOf(
    containers
      .filter((container) => projectOfUnit(container.unit) || !isStopped(container))
      .map(memberOf),
  );
  const deployed = [...new Set(containers.flatMap(({ unit }) => projectOfUnit(unit) ?? []))];
  const selection = withCompanions(selectProjects(session, names, deployed), ties);

  const leftOut = deployed.filter((name) => !selection.projects.includes(name));
  const findings = [...selection.rows];
  if (names.length === 0) findings.push(...(await stayRows(session, leftOut)));
  const examined: Examined[] = [];
  for (const name of selection.projects) {
    try {
      const { project, rows } = await examine(session, name, containersOf(name));
      examined.push(project);
      findings.push(...rows, ...(await restartNotes(session, project)));
    } catch (error) {
      findings.push(refusalOfError(name, error));
    }
  }
  const data = await planLeavingVolumes(session, examined);
  findings.push(...data.remarks.map(rowOfRemark));
  findings.push(...(await replacementNotes(session, data.volumes)));
  const measured: MeasuredVolume[] = [...data.volumes];
  for (const { name } of examined) {
    const units = await unitsWithoutSuccessor(session, name, containersOf(name));
    const anonymous = await measureAnonymousVolumes(session, name, units);
    measured.push(...anonymous.volumes);
    findings.push(...anonymous.remarks.map(rowOfRemark));
  }

  // A refused project's networks and ports stay as they are, and can become the rivals of others.
  let leaving = [...new Set(creationRounds(examined).flat())];
  let refusals: Row[];
  do {
    findings.push(...refuseCompanions(selection.projects, refusedIn(findings), ties));
    leaving = leaving.filter(({ name }) => !refusedIn(findings).has(name));
    refusals = [
      ...(await networkRefusals(session, leaving)),
      ...(await subnetRefusals(session, leaving)),
      ...(await startRefusals(session, leaving, containersOf)),
    ];
    findings.push(...refusals);
  } while (refusals.length > 0);

  const refused = refusedIn(findings);
  const volumes = data.volumes.filter(({ project }) => !refused.has(project));
  const newDigests = leaving.flatMap(({ name, images }) =>
    containersOf(name)
      .map(({ digest }) => digest)
      .filter((digest) => !images.some((image) => image.digest === digest)),
  );
  const newImages = (await api.images.list()).filter(({ digest }) => newDigests.includes(digest));
  const space = await planSpace(
    session,
    "to-docker",
    measured.filter(({ project }) => !refused.has(project)),
    newImages.map(({ size }) => ({ bytes: size })),
  );

  const rows = findings.filter(
    ({ action, subject }) => action === "refuse" || !refused.has(subject),
  );
  rows.push(...leaving.map((project) => moveRow(project, measured)));
  rows.push(...(await backupRows(session, leaving)));
  if (leaving.length > 0)
    rows.push(...(await flotillaCallRows()), LAYER_NOTE, ADDRESS_NOTE, spaceRow(space));
  return { projects: leaving.map(({ name }) => name), rows, space, leaving, volumes };
}

/** Plans the volumes of the containers that Docker has now, and those that the projects' files declare. */
export async function planLeavingVolumes(
  session: Session,
  projects: readonly LeavingProject[],
): ReturnType<typeof planVolumes> {
  const pairs = await Promise.all(projects.map(({ name }) => pairDeployed(session, name)));
  return planVolumes(session, "to-docker", pairs.flat(), projects);
}

/** Returns the units of a project for which Docker has no container yet. */
async function unitsWithoutSuccessor(
  session: Session,
  name: string,
  containers: readonly Detailed[],
): Promise<string[]> {
  const paired = (await pairDeployed(session, name)).map(({ unit }) => unit);
  const units = containers.filter(({ isOneOff }) => !isOneOff).map(({ unit }) => unit.name);
  return units.filter((unit) => !paired.includes(unit));
}

/** Any project can be named. One that has not moved may be new, or restored on a server without the journal. */
function selectProjects(
  { journal }: Session,
  names: readonly string[],
  deployed: readonly string[],
): readonly string[] {
  const moved = journal.state.projects.map(({ name }) => name);
  const known = [...new Set([...moved, ...deployed])];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return names.length > 0 ? names : moved;
  throw new CliError(`Flotilla has no project ${unknown}`, {
    code: "not-found",
    hint:
      known.length > 0
        ? `its projects are ${known.join(", ")}`
        : "docker ps --all lists Docker's containers",
  });
}

async function stayRows({ api }: Session, names: readonly string[]): Promise<Row[]> {
  const copies = (await api.projects.list()).filter(({ copy }) => copy).map(({ name }) => name);
  return names.map((name) => {
    if (copies.includes(name)) {
      return { action: "stay", subject: name, text: "it is a copy of another project" };
    }
    return {
      action: "stay",
      subject: name,
      text: "this server has no record that it came from Docker",
      hint: `flotilla migrate to-docker ${name} moves it too`,
    };
  });
}

/** Warns of Docker's volumes that may have unrelated data, because their project did not come from there. */
async function replacementNotes(
  { docker, journal }: Session,
  volumes: readonly VolumeMove[],
): Promise<Row[]> {
  const moved = journal.state.projects.map(({ name }) => name);
  const existing = (await docker.volumes()).map(({ Name }) => Name);
  return volumes
    .filter(({ project, dockerName }) => !moved.includes(project) && existing.includes(dockerName))
    .map(({ project, dockerName }) =>
      note(
        project,
        `Flotilla's data replaces that of Docker's volume ${dockerName}`,
        "the replaced data is kept beside it as _data.before-TIME",
      ),
    );
}

/** Warns of containers that someone has started in Docker, whose volumes may have the newer data. */
async function restartNotes({ docker, journal }: Session, project: LeavingProject): Promise<Row[]> {
  const containers = await containersOfProjects(docker, [project]);
  const running = containers.filter(({ State }) => State.Running).map(nameOf);
  if (running.length === 0) return [];
  const text = `Docker already runs ${running.join(", ")}, whose volumes get Flotilla's data`;
  const commands = [`flotilla compose -p ${project.name} down`];
  if (journal.state.projects.some(({ name }) => name === project.name))
    commands.push(`flotilla migrate to-docker --release ${project.name}`);
  const hint = `to keep Docker's data instead, run ${commands.join(" && ")}`;
  return [note(project.name, text, hint)];
}

function moveRow({ name, recreation }: LeavingProject, volumes: readonly MeasuredVolume[]): Row {
  const own = volumes.filter(({ project }) => project === name);
  const size = bytes(own.reduce((sum, volume) => sum + volume.bytes, 0));
  const target = recreation
    ? `containers that docker compose updates from ${recreation.options.directory}`
    : "its old containers";
  return {
    action: "move",
    subject: name,
    text: `${counted(own.length, "volume")} (${size}), to ${target}`,
  };
}

function memberOf({ unit, name, imageName, networks, mounts, labels, section }: Detailed): Member {
  return {
    owner: projectOfUnit(unit) ?? loneOwner(name),
    image: imageName,
    networks,
    volumes: mounts.flatMap(({ kind, source }) => (kind === "volume" && source ? source : [])),
    settings: [...assignments(labels), ...assignments(section.environment)],
  };
}
