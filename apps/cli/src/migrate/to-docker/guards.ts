// Refuses the projects that Docker would run without their isolation or their data.
import { hostPathsOf } from "@flotilla/compose/internal";
import { isInEffect } from "@flotilla/deploy/internal";
import { ifAbsent } from "@flotilla/deploy/internal/light";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import type { Detailed } from "../../containers/details.js";
import { CliError } from "../../errors.js";
import type { Sides } from "../sides.js";

/** Throws for a copy. Its files are those of its source, and only the cluster keeps it from the source's paths. */
export async function refuseCopy({ api }: Sides, name: string): Promise<void> {
  const project = await api.projects.get(name).catch(ifAbsent);
  if (project?.copy === undefined) return;
  throw new CliError("it is a copy of another project, and Docker would not isolate it", {
    hint: `to remove it with its data, run this in its folder: flotilla compose -p ${name} down -v`,
  });
}

/** Throws if a project has data in a path of another machine. Docker would mount this server's path instead. */
export async function refuseRemotePaths(
  { api, machine }: Sides,
  name: string,
  containers: readonly Detailed[],
): Promise<void> {
  const remoteFiles = containers
    .filter(({ state, unit }) => (state?.machine ?? unit.target ?? machine) !== machine)
    .map(({ unit, content }) => ({ unit: unit.name, content }));
  const remoteVolumes = (await api.volumes.list())
    .filter((volume) => projectOfBindVolume(volume.name) === name)
    .filter((volume) => isInEffect(volume) && !volume.machineRemoved && volume.machine !== machine);

  const paths = [...hostPathsOf(remoteFiles), ...remoteVolumes].flatMap(({ path }) => path ?? []);
  if (paths.length === 0) return;
  throw new CliError(`it mounts ${paths.join(", ")} on another machine`, {
    hint: "run this command on that machine, or first move those files and their services to this one",
  });
}
