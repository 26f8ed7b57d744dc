// Decides whether Docker's old containers can take a project back, or else how it gets new ones.
import { existsSync } from "node:fs";
import type { ServicePlan } from "@flotilla/client";
import { composeCommand } from "@flotilla/client/internal";
import { bindVolumePrefix } from "@flotilla/compose/internal";
import type { ReadProject } from "@flotilla/deploy/internal";
import {
  fetchSourceInfo,
  isAddition,
  isInEffect,
  isTimer,
  upRequest,
} from "@flotilla/deploy/internal";
import type { Detailed } from "../../containers/details.js";
import { CliError } from "../../errors.js";
import { isStopped } from "../../projects/containers.js";
import {
  CREATE_ONLY,
  convert,
  countByService,
  declaredVolumesOf,
  requireInPlace,
  signatureOf,
  unitsOf,
} from "../cluster/projects.js";
import { dockerCompose } from "../docker/compose.js";
import { existingContainers } from "../docker/lifecycle.js";
import { narrowOverride } from "../journal/folders.js";
import type { LeavingProject, MovedProject } from "../journal/records.js";
import { type NetworkRoles, networkRolesOf } from "../plan/creation-order.js";
import { isPredefined } from "../plan/groups.js";
import { loadWithProfiles } from "../plan/recover-project.js";
import { refuseJobs } from "../plan/refuse-jobs.js";
import { note, type Row } from "../plan/rows.js";
import type { Session } from "../session.js";
import { pairDeployed } from "../sides.js";
import { refuseCopy, refuseRemotePaths } from "./guards.js";

/** A project that Docker can run. */
export type Examined = LeavingProject & NetworkRoles;

/** Examines a project without changing anything. Throws the reason if it cannot move. */
export async function examine(
  session: Session,
  name: string,
  containers: readonly Detailed[],
): Promise<{ project: Examined; rows: Row[] }> {
  const regular = containers.filter(({ isOneOff }) => !isOneOff);
  const oneOff = containers.find((container) => container.isOneOff && !isStopped(container));
  if (oneOff)
    throw new CliError(`the one-off container ${oneOff.name} is running`, {
      hint: "wait for its end",
    });
  if (regular.length === 0)
    throw new CliError("it is down, so its images and settings are unknown", {
      hint: `run flotilla compose create in its folder; or, if Docker needs none of its present data, flotilla migrate to-docker --release ${name}`,
    });
  await refuseCopy(session, name);
  await refuseRemotePaths(session, name, regular);

  const moved = session.journal.state.projects.find((project) => project.name === name);
  const earlierNetworks = moved ? [...moved.definedNetworks, ...moved.externalNetworks] : [];
  const timers = (await unitsOf(session.api, name)).filter(
    (unit) => isTimer(unit.name) && unit.desired === "launched",
  );
  const live = regular.filter((container) => !isStopped(container)).map(({ unit }) => unit);
  const project = {
    name,
    running: [...live, ...timers].map((unit) => unit.name),
    networks: [
      ...new Set([...earlierNetworks, ...regular.flatMap(({ networks }) => networks)]),
    ].filter((network) => !isPredefined(network)),
    images: moved?.images ?? [],
    volumes: moved?.volumes ?? {},
    containers: [],
  };
  if (moved && (await isCurrent(session, moved))) {
    const { definedNetworks, externalNetworks } = moved;
    return { project: { ...project, definedNetworks, externalNetworks }, rows: [] };
  }

  const { recreation, read } = await planRecreation(session, name, regular, moved);
  return {
    project: {
      ...project,
      ...networkRolesOf(read.project),
      recreation,
      volumes: declaredVolumesOf(read),
    },
    rows: extensionNotes(read),
  };
}

/** Tells whether Docker still has containers with a project's present images and settings. */
async function isCurrent(
  { api, docker }: Session,
  { name, signature, containers }: MovedProject,
): Promise<boolean> {
  const existing = await existingContainers(docker, containers);
  // A local path can become a copy in the cluster without any change to its units.
  const hasCopies = (await api.volumes.list()).some(
    (volume) =>
      volume.name.startsWith(bindVolumePrefix(name)) && isInEffect(volume) && !volume.path,
  );
  return (
    !hasCopies &&
    existing.length === containers.length &&
    signature === (await signatureOf(api, name))
  );
}

/** Finds the files from which Docker Compose creates the containers. They must be what Flotilla runs. */
async function planRecreation(
  session: Session,
  name: string,
  containers: readonly Detailed[],
  moved: MovedProject | undefined,
): Promise<{ recreation: NonNullable<LeavingProject["recreation"]>; read: ReadProject }> {
  const { api, context } = session;
  const source = await fetchSourceInfo(api, name);
  if (source === undefined || !source.composeFiles.every((file) => existsSync(file))) {
    const hint = `run flotilla compose -p ${name} checkout FOLDER, and deploy it from there`;
    throw new CliError("the files that it was deployed from are not on this server", { hint });
  }

  const { directory, composeFiles, envFiles } = source;
  const overrideFiles = composeFiles.filter((file) => isAddition(session.environment, name, file));
  const userFiles = composeFiles.filter((file) => !overrideFiles.includes(file));
  const shell = { ...session.environment, ...moved?.remembered.identity, PWD: directory };
  const services = containers.map(({ service }) => service);
  const loading = {
    cwd: directory,
    projectDirectory: directory,
    name,
    files: userFiles,
    overrideFiles,
    envFiles,
    environment: shell,
  };
  const loaded = await loadWithProfiles(loading, services);
  refuseJobs(loaded, "flotilla compose up");
  const inputs = loaded.inputs?.();
  const narrowed = await Promise.all(overrideFiles.map((file) => narrowOverride(file, loaded)));
  const files = [...userFiles, ...narrowed];
  const options = { name, directory, files, envFiles, profiles: inputs?.profiles ?? [] };
  const replicas = countByService(
    services.filter((service) => Object.hasOwn(loaded.services, service)),
  );
  const read = await convert(context, { options, environment: shell, replicas });

  const plan = await api.deployments.plan(
    name,
    upRequest({ ...read, recreates: () => false }, CREATE_ONLY),
  );
  const differing = plan.services.filter(differs).map(({ service }) => service);
  if (differing.length > 0) {
    throw new CliError(
      `its files or variables differ from what Flotilla runs, for ${differing.join(", ")}`,
      {
        hint: `undo the edits, or apply them: ${composeCommand(name, source)} up`,
      },
    );
  }
  const orphans = containers.filter(({ service }) => !Object.hasOwn(replicas, service));
  await requireOldContainers(session, name, orphans, moved);
  requireInPlace(read);
  await dockerCompose(session, options, shell, ["config", "--quiet"]);

  // An interrupted move may continue in another shell.
  const words = [...(inputs?.contents.values() ?? [])].flatMap((content) =>
    Buffer.from(content).toString().split(/\W+/),
  );
  const used = Object.entries(shell).filter(
    ([key]) => key === "HOME" || key === "PWD" || words.includes(key),
  );
  return {
    recreation: {
      options,
      environment: Object.fromEntries(used),
      replicas,
    },
    read,
  };
}

/** A service that the files lack can return only to the container that it has moved from. */
async function requireOldContainers(
  session: Session,
  name: string,
  orphans: readonly Detailed[],
  moved: MovedProject | undefined,
): Promise<void> {
  const paired = (await pairDeployed(session, name)).map(({ unit }) => unit);
  const homeless = orphans.find(
    ({ unit }) => !paired.includes(unit.name) || moved?.unitHashes?.[unit.name] !== unit.hash,
  );
  if (homeless === undefined) return;
  throw new CliError(
    `the files of its last up lack ${homeless.service}, and Docker has no such container`,
    {
      hint: `run up with an -f for each of the project's files; or, if you no longer need the service, with --remove-orphans`,
    },
  );
}

function differs({ action, changed }: ServicePlan): boolean {
  return action === "create" || changed.length > 0;
}

function extensionNotes({ project }: ReadProject): Row[] {
  return Object.entries(project.services).flatMap(([name, service]) => {
    const keys = Object.keys(service["x-flotilla"] ?? {});
    return keys.length > 0
      ? note(project.name, `${name} loses the x-flotilla settings ${keys.join(", ")}`)
      : [];
  });
}
