// Names the lines of the server's cron jobs and systemd units that cannot work after a move.
import { existsSync } from "node:fs";
import { delimiter, isAbsolute, join } from "node:path";
import { placeOf, readJobFiles } from "@flotilla/internal/host-jobs";
import { composeLabel, nameOf, projectOf } from "../../docker/labels.js";
import type { DockerContainer } from "../../docker/types.js";
import type { MovedProject } from "../../journal/records.js";
import { note, type Row } from "../rows.js";
import { effectsOf, type Moving } from "./effects.js";

export { flotillaCallRows } from "./flotilla-calls.js";
export { rerunRefusals } from "./reruns.js";

/** The facts of a move that decide which jobs it affects. */
export interface JobFacts {
  readonly projects: readonly Pick<MovedProject, "name" | "containers">[];
  /** All containers of Docker. */
  readonly containers: readonly DockerContainer[];
  readonly dockerRoot: string;
}

/** Returns a note for each effect on a job or on a script that it runs. `root` is the file system's. */
export async function hostJobRows(facts: JobFacts, root = "/"): Promise<Row[]> {
  const moving = movingOf(facts);
  const flotilla = findCommand(root);
  const rows: Row[] = [];
  for (const file of await readJobFiles(root)) {
    const { path, job, lines } = file;
    let folder = lines.map(({ text }) => /^WorkingDirectory=(.*)/.exec(text)?.[1]).find(Boolean);
    for (const { number, text } of lines) {
      // Each line of a crontab starts in the home directory.
      if (path === job && /crontab|cron\.d\/|spool/.test(path)) folder = undefined;
      folder = /\b(?:cd|pushd) +["']?([^ "';&|]+)/.exec(text)?.[1] ?? folder;
      for (const effect of effectsOf(text, moving, { folder, flotilla })) {
        rows.push(note("this server", `${placeOf(file, number)} ${effect.text}`, effect.hint));
      }
    }
  }
  return rows;
}

/** Returns the path of `flotilla` on this command's PATH, or else its bare name. */
function findCommand(root: string): string {
  const folders = (process.env["PATH"] ?? "").split(delimiter).filter(isAbsolute);
  const paths = folders.map((folder) => join(folder, "flotilla"));
  return paths.find((path) => existsSync(join(root, path))) ?? "flotilla";
}

function movingOf({ projects, containers, dockerRoot }: JobFacts): Moving {
  const ids = projects.flatMap((project) => project.containers.map(({ id }) => id));
  const own = containers.filter(
    (one) => ids.includes(one.Id) || projects.some(({ name }) => name === projectOf(one)),
  );
  const others = containers.filter((one) => !own.includes(one));
  const volumesOf = (some: readonly DockerContainer[]): string[] =>
    some.flatMap(({ Mounts }) => Mounts.flatMap(({ Name }) => Name ?? []));
  const foldersOf = (some: readonly DockerContainer[]): string[] =>
    some.flatMap((one) => composeLabel(one, "project.working_dir") ?? []);
  return {
    dockerRoot,
    movedVolumes: volumesOf(own),
    stayingVolumes: volumesOf(others),
    movedContainers: own.map(nameOf),
    movedNetworks: own
      .flatMap(({ NetworkSettings }) => Object.keys(NetworkSettings.Networks ?? {}))
      .filter((name) => !["bridge", "host", "none"].includes(name)),
    stayingContainers: others.map(nameOf),
    stayingProjects: others.flatMap((one) => projectOf(one) ?? []),
    stayingFolders: foldersOf(others).filter((folder) => !foldersOf(own).includes(folder)),
  };
}
