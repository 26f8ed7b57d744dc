// Decides whether one project can move, and with which settings.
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
import type { DockerContainer } from "../docker/types.js";
import { runningOptionsOf, type StoredFiles, storeBeside } from "../journal/as-run.js";
import { optionsOf } from "../journal/folders.js";
import { type MovedProject, savedContainer } from "../journal/records.js";
import { networkRolesOf } from "../plan/creation-order.js";
import { isOneOff, serviceOf } from "../plan/inventory.js";
import type { Location } from "../plan/locate.js";
import { isManager } from "../plan/roles.js";
import { refusalOfError } from "../plan/rows.js";
import type { Session } from "../session.js";
import { type Pair, pairContainers } from "../sides.js";
import { type Definition, define, type Survey } from "./definition.js";
import { requireTwinImage } from "./self-removing.js";
import { planSocketAccess } from "./socket-access.js";

/** A project that Flotilla can run. */
export interface Candidate {
  /** Its record, still without the files that `definition` plans. */
  readonly moved: MovedProject;
  readonly definition: Definition;
  readonly location: Location;
  /** The project as it will be deployed. */
  readonly read: ReadProject;
  readonly pairs: readonly Pair[];
  /** The reason for which an `up` would refuse its files as they are now. */
  readonly filesProblem?: string | undefined;
}

/** Returns the files and replicas with which a moved project is deployed. */
export function deployableOf(project: StoredFiles & Pick<MovedProject, "replicas">): Deployable {
  return {
    options: runningOptionsOf(project),
    environment: project.remembered.identity,
    replicas: project.replicas,
  };
}

/** Examines a project without changing anything. Throws the reason if it cannot move. */
export async function examine(session: Session, name: string, survey: Survey): Promise<Candidate> {
  const { api } = session;
  if ((await unitsOf(api, name)).length > 0) {
    const hint = `if Docker has the present data, first run flotilla compose -p ${name} down`;
    throw new CliError("Flotilla already has a project of this name", { hint });
  }

  const all = survey.inventory.projects.get(name) ?? [];
  const containers = all.filter((container) => !isOneOff(container));
  for (const container of containers.filter(({ Id }) => session.docker.adopted.has(Id)))
    await requireTwinImage(session.docker, container);
  const replicas = countByService(containers.map(serviceOf));
  const planned = await define(session, name, containers, survey);
  const { definition, read, filesProblem } = await convertEither(
    session,
    planned,
    replicas,
    survey,
  );
  const { remembered, profiles, location, written } = definition;
  requireInPlace(read);
  await checkOwners({ api, warn: () => undefined }, read.project, read.services);

  const pairs = pairContainers(name, containers, read.services);
  const moved = {
    name,
    remembered,
    profiles,
    replicas,
    containers: all.map(savedContainer),
    ...adoptionOf(session, containers),
    ...unitStates(pairs, read.services),
    volumes: { ...written?.volumes, ...declaredVolumesOf(read) },
    ...networkRolesOf(read.project),
    ...planSocketAccess(read.project, containers, (await api.dockerSocket.get()).grants),
    images: [],
  };
  return { moved, definition, location, read, pairs, filesProblem };
}

function adoptionOf(
  { docker }: Session,
  containers: readonly DockerContainer[],
): Pick<MovedProject, "adopted"> {
  const container = containers.find(({ Id }) => docker.adopted.has(Id));
  if (container === undefined) return {};
  const adopted = { id: container.Id, name: nameOf(container) };
  const twinName = `${adopted.name}-${adopted.id.slice(0, 12)}`;
  return { adopted: container.HostConfig.AutoRemove ? { ...adopted, twinName } : adopted };
}

/** Converts a project's files if they agree with its containers and Flotilla accepts them, or else its as-run file. */
async function convertEither(
  { context }: Session,
  planned: Definition,
  replicas: Deployable["replicas"],
  { scratch }: Survey,
): Promise<Pick<Candidate, "definition" | "read" | "filesProblem">> {
  const stored = await storeBeside(scratch, planned);
  const environment = stored.remembered.identity;
  let filesError: unknown;
  if (planned.written) {
    try {
      const scales = planned.inputs ? replicas : {};
      const read = await convert(context, {
        options: optionsOf(stored),
        environment,
        replicas: scales,
      });
      if (planned.inputs) return { definition: planned, read };
    } catch (error) {
      filesError = error;
    }
  }

  const filesProblem = filesError
    ? refusalOfError(planned.running.name, filesError).text
    : undefined;
  const definition = { ...planned, inputs: undefined };
  const asRun = deployableOf({ ...(await storeBeside(scratch, definition)), replicas });
  const read = await convert(context, asRun).catch((error: unknown) => {
    // The error of the user's files names the line to edit.
    throw filesError ?? error;
  });
  return { definition, read, filesProblem };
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
