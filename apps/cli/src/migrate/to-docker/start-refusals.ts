// Refuses the projects whose containers Docker would not create or start.
import { existsSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { Detailed } from "../../containers/details.js";
import { nameOf, projectOf } from "../docker/labels.js";
import { findStartProblems, type Start } from "../docker/start-problems.js";
import type { DockerContainer } from "../docker/types.js";
import { type LeavingProject, networksOf } from "../journal/records.js";
import { type Row, refusal } from "../plan/rows.js";
import type { Session } from "../session.js";
import { asDocker } from "./baseline.js";
import { successorsOf } from "./containers.js";

/** Returns the refusals if exactly these projects leave. `containersOf` lists a project's containers in Flotilla. */
export async function startRefusals(
  session: Session,
  leaving: readonly LeavingProject[],
  containersOf: (project: string) => readonly Detailed[],
): Promise<Row[]> {
  const { docker, journal } = session;
  const existing = await docker.containers();
  const rows: Row[] = [];
  const starts: Start[] = [];
  for (const project of leaving) {
    const { name, recreation, running } = project;
    let starting: DockerContainer[];
    if (recreation) {
      // Flotilla's containers match the files from which Compose will create Docker's.
      const regular = containersOf(name).filter(({ isOneOff }) => !isOneOff);
      rows.push(...nameRefusals(name, regular, existing));
      starting = regular
        .filter(({ unit }) => running.includes(unit.name))
        .map(asDocker)
        .map(withHostFiles);
    } else {
      const successors = await successorsOf(session, project);
      starting = existing.filter(({ Id }) =>
        successors.some(({ id, wasRunning }) => id === Id && wasRunning),
      );
    }
    starts.push(...starting.map((container) => ({ project: name, container })));
  }

  const restored = networksOf(journal.state, leaving).map(({ network }) => network);
  const networks = [...restored, ...(await docker.networks())];
  const names = leaving.map(({ name }) => name);
  const problems = await findStartProblems(session, starts, names, networks);
  rows.push(...problems.map(({ project, text, hint }) => refusal(project, text, hint)));
  rows.push(...starts.flatMap(emptyMountRefusals));
  return rows;
}

/** Flotilla describes a local file that it tracks as the entry `content` below that file's path. */
function withHostFiles(container: DockerContainer): DockerContainer {
  const Mounts = container.Mounts.map((mount) => {
    if (!mount.Name || basename(mount.Source) !== "content") return mount;
    const parent = dirname(mount.Source);
    const isBelowDirectory = existsSync(parent) && statSync(parent).isDirectory();
    return isBelowDirectory ? mount : { ...mount, Source: parent };
  });
  return { ...container, Mounts };
}

function nameRefusals(
  project: string,
  containers: readonly Detailed[],
  existing: readonly DockerContainer[],
): Row[] {
  const taken = existing.filter((container) => projectOf(container) !== project).map(nameOf);
  return containers
    .filter(({ name }) => taken.includes(name))
    .map(({ name }) =>
      refusal(
        project,
        `Docker has another container with the name ${name}`,
        `run docker rename ${name} NEW-NAME`,
      ),
    );
}

/** Docker puts an empty directory in place of a missing source. That fails for a file, and hides lost data. */
function emptyMountRefusals({ project, container }: Start): Row[] {
  const checked = (container.HostConfig.Mounts ?? []).map(({ Target }) => Target);
  return container.Mounts.filter(
    ({ Type, Destination }) => Type === "bind" && !checked.includes(Destination),
  )
    .filter(({ Source }) => Source.startsWith("/") && !existsSync(Source))
    .map(({ Source }) =>
      refusal(
        project,
        `${nameOf(container)} needs ${Source}, which does not exist`,
        "put it back, or create it as an empty directory",
      ),
    );
}
