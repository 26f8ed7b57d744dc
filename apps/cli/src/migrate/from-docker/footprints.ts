// Finds the containers that have a moving project's names or data, whatever their labels.
import { type Footprint, findSharedPath, isDataPath } from "@flotilla/internal/docker-guard";
import type { DockerClient } from "../docker/client.js";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerMount } from "../docker/types.js";

/** Returns the footprint of a project's containers. `all` has Docker's containers at the time of the plan. */
export async function footprintOf(
  docker: DockerClient,
  own: readonly DockerContainer[],
  all: readonly DockerContainer[],
): Promise<Footprint> {
  const mounts = own.flatMap(({ Mounts }) => Mounts).filter(({ RW }) => RW);
  const volumes = [...new Set(mounts.flatMap(({ Name }) => Name ?? []))];
  const sources = new Set(mounts.map(({ Source }) => Source));
  for (const volume of volumes) {
    const boundDirectory = (await docker.volume(volume))?.Options?.["device"];
    if (boundDirectory) sources.add(boundDirectory);
  }
  const data = { paths: [...sources].filter(isDataPath), volumes };

  const names = own.map(nameOf);
  const sharers: string[] = [];
  for (const container of all) {
    const name = nameOf(container);
    if (!container.State.Running || names.includes(name)) continue;
    if (await writesTo(data, container.Mounts)) sharers.push(name);
  }
  return { names, ...data, sharers };
}

/** Tells whether a container has one of a footprint's names, or is a new writer of its data. */
export async function intrudes(
  footprint: Footprint,
  name: string,
  mounts: readonly DockerMount[],
): Promise<boolean> {
  if (footprint.names.includes(name)) return true;
  return !footprint.sharers.includes(name) && (await writesTo(footprint, mounts));
}

async function writesTo(
  { paths, volumes }: Pick<Footprint, "paths" | "volumes">,
  mounts: readonly DockerMount[],
): Promise<boolean> {
  const writable = mounts.filter(({ RW }) => RW);
  if (writable.some(({ Name }) => Name !== undefined && volumes.includes(Name))) return true;
  const sources = writable.map(({ Source }) => Source);
  return (await findSharedPath(paths, sources)) !== undefined;
}
