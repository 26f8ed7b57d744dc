import { inspectContainer } from "@flotilla/client/internal/docker";
import { type Detailed, withDetails } from "../../containers/details.js";
import { listMovableContainers } from "../../containers/names.js";
import type { DockerContainer } from "../docker/types.js";
import type { LeavingProject } from "../journal/records.js";
import type { Session } from "../session.js";
import { deployedUnits, type Pair } from "../sides.js";
import { type Baseline, recordBaseline } from "../verify/index.js";

/** Records how Flotilla runs the projects. Docker's old containers may be outdated or gone, so it asks none. */
export async function recordFlotilla(
  session: Session,
  projects: readonly LeavingProject[],
): Promise<Baseline> {
  const { api, journal } = session;
  const containers = await withDetails(api, await listMovableContainers(api));

  const pairs: Pair[] = [];
  for (const { name: project } of projects) {
    for (const { service, instances, content } of await deployedUnits(api, project)) {
      for (const unit of instances) {
        const details = containers.find((container) => container.unit.name === unit);
        if (details) pairs.push({ project, service, unit, content, container: asDocker(details) });
      }
    }
  }
  return recordBaseline(session, "to-docker", pairs, journal.state.networks);
}

/** Describes a container of Flotilla as Docker would before its start. */
export function asDocker(details: Detailed): DockerContainer {
  // A running container would also show the ports that were chosen at random, which Docker need not keep.
  const inspection = inspectContainer({ ...details, dockerState: "created" });
  // Secrets and configs have no source on the server.
  const Mounts = inspection.Mounts.map((mount) => ({ Source: "", ...mount }));
  // The policy is absent if it could be `always` or `unless-stopped`.
  const HostConfig = { RestartPolicy: { Name: "always" }, ...inspection.HostConfig };
  return { ...inspection, Mounts, HostConfig } as unknown as DockerContainer;
}
