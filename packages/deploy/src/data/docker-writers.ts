import { type Client, ClientError, type MachineInfo } from "@flotilla/client";
import { concurrently, printable } from "@flotilla/internal";
import { DeployError } from "../errors.js";

/** Throws if Docker runs a container of the project that writes to one of a machine's paths. */
export async function refuseDockerWriters(
  api: Client,
  project: string,
  machines: readonly MachineInfo[],
  pathsOn: (machine: MachineInfo) => readonly string[],
): Promise<void> {
  const details: string[] = [];
  await concurrently(machines, async (machine) => {
    const paths = pathsOn(machine);
    if (paths.length === 0) return;
    const request = { machine: machine.id, project, paths };
    for (const { container, path } of await api.volumes.dockerWriters(request).catch(ifUnknown)) {
      details.push(printable(`${container} writes to ${path} on ${machine.name}`));
    }
  });
  if (details.length === 0) return;
  throw new DeployError(
    "project-conflict",
    `cannot start project ${project}: Docker runs it on the same data`,
    {
      details,
      hint: `run flotilla migrate from-docker ${project} on that server, or stop Docker's containers`,
    },
  );
}

/** A limited caller may not use the route, and a machine may have gone down. */
export function ifUnknown(error: unknown): [] {
  if (ClientError.is(error)) return [];
  throw error;
}
