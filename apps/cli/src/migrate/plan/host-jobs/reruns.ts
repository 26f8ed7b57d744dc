// A job that repeats a moved container's `docker run` would start a second copy of it.
import { isDataPath } from "@flotilla/internal/docker-guard";
import { type JobFile, placeOf, readJobFiles } from "@flotilla/internal/host-jobs";
import { nameOf } from "../../docker/labels.js";
import type { DockerContainer } from "../../docker/types.js";
import type { Pair } from "../../sides.js";
import { isAnonymous } from "../as-run/container-mounts.js";
import { type Row, refusal } from "../rows.js";
import { DOCKER } from "./effects.js";
import { isService, isUserService, liveUnitsOf, withSpecifiers } from "./live-units.js";
import { mountsIn } from "./mounts.js";

const CREATION = new RegExp(`${DOCKER} +(?:container +)?(?:run|create)( [^;&|]*)`, "g");
/** The guard blocks a later start, but a service that waits for the container repeats this during the switch. */
const ATTACHED_START = new RegExp(
  `${DOCKER} +(?:container +)?start +(?:-i?ai?|--attach)( [^;&|]*)`,
  "g",
);

/** The number of a line that runs a container again, and the way to prevent that. */
interface Rerun {
  readonly line: number;
  readonly hint: string;
}

/** Refuses the projects of those `docker run` containers that a job would run again. `root` is the file system's. */
export async function rerunRefusals(
  adopted: readonly Pick<Pair, "project" | "container">[],
  root = "/",
): Promise<Row[]> {
  if (adopted.length === 0) return [];
  const rows: Row[] = [];
  for (const file of await readJobFiles(root)) {
    const units = isService(file.job) ? await liveUnitsOf(file.job, root) : undefined;
    for (const { project, container } of adopted) {
      const rerun = units ? findInService(file, units, container) : findInJob(file, container);
      if (rerun === undefined) continue;
      const text = `${placeOf(file, rerun.line)} would run ${nameOf(container)} again in Docker, beside the moved one`;
      rows.push(refusal(project, text, rerun.hint));
    }
  }
  return rows;
}

/** `units` are the live ones of the file's service. */
function findInService(
  file: JobFile,
  units: readonly string[],
  container: DockerContainer,
): Rerun | undefined {
  for (const { number, text } of file.lines) {
    const callers = units.filter((unit) => runs(withSpecifiers(text, unit), container));
    if (callers.length > 0) return { line: number, hint: serviceHint(file, callers, container) };
  }
  return undefined;
}

function findInJob({ lines }: JobFile, container: DockerContainer): Rerun | undefined {
  const found = lines.find(({ text }) => runs(text, container));
  const hint = `remove that line, and any that removes ${nameOf(container)}; leave the container as it is`;
  return found && { line: found.number, hint };
}

/** Tells whether a line runs this container, or a successor of it. */
function runs(line: string, container: DockerContainer): boolean {
  const argumentsOf = (command: RegExp): string[] =>
    [...line.matchAll(command)].map(([, rest = ""]) => rest.replaceAll(/["']/g, ""));
  return (
    argumentsOf(ATTACHED_START).some((rest) => rest.split(" ").includes(nameOf(container))) ||
    argumentsOf(CREATION).some((rest) => creates(rest, container))
  );
}

function creates(rest: string, container: DockerContainer): boolean {
  const name = / --name[ =]+(\S+)/.exec(rest)?.[1];
  if (name !== undefined && !/[$`]/.test(name)) return name === nameOf(container);

  // A backup may mount the same data, but has another image or only reads.
  const written = container.Mounts.filter(({ RW, Source }) => RW && isDataPath(Source));
  const writesItsData = mountsIn(rest).some(
    ({ source, isReadOnly }) =>
      !isReadOnly && written.some(({ Name, Source }) => source === (Name ?? Source)),
  );
  return writesItsData && rest.split(" ").includes(container.Config.Image);
}

/** A disabled service still restarts until it is stopped, and that stop ends the container, which the move needs. */
function serviceHint(
  { job, users }: JobFile,
  units: readonly string[],
  container: DockerContainer,
): string {
  const systemctl = isUserService(job)
    ? `as ${users[0] ?? "root"}, run systemctl --user`
    : "run systemctl";
  const disable = `${systemctl} disable --now ${units.join(" ")}`;
  const name = nameOf(container);
  if (!container.HostConfig.AutoRemove)
    return `${disable}; then run docker update --restart always ${name} and docker start ${name}, or if it is gone, repeat its docker run by hand with -d --restart always`;

  const anonymous = container.Mounts.filter(isAnonymous).map(({ Destination }) => Destination);
  const volumes =
    anonymous.length > 0 ? ` and its anonymous volumes at ${anonymous.join(", ")}` : "";
  const steps = [
    `copy what you need first, because the service's stop deletes the files in the layer of ${name}${volumes}`,
    disable,
    "then repeat its docker run by hand, with -d --restart always instead of --rm",
  ];
  return steps.join("; ");
}
