// Docker's API for the volumes of both engines. Docker's copy of a moved volume is old, and may have
// been pruned. It never had a moved project's anonymous or newer volumes under their present names.
import type { Wrapper } from "@flotilla/internal/docker-guard";
import { type DockerCall, type Endpoint, reply, visible } from "../endpoints/call.js";
import { filteredVolumes, getVolume, noSuchVolume, volumeObject } from "../endpoints/volumes.js";
import { readDocker } from "./docker-engine.js";

/** The answer of `GET /volumes`. */
interface VolumeList {
  readonly Volumes: readonly { readonly Name: string }[] | null;
  readonly Warnings: readonly string[] | null;
}

/** Tells whether the volume has moved from Docker under this name. */
function hasMoved({ names, moved }: Wrapper, volume: string): boolean {
  return names.some(
    ({ kind, name, project }) => kind === "volume" && name === volume && moved.includes(project),
  );
}

/** Returns a test for the volumes that belong to a moved project, or that one of its containers mounts. */
function ofMovedProjects(call: DockerCall, wrapper: Wrapper): (volume: string) => boolean {
  const services = visible(call).filter(({ owner }) => wrapper.moved.includes(owner ?? ""));
  const mounts = services.flatMap(({ details }) => details.mounts);
  const mounted = new Set(mounts.map(({ source }) => source));
  return (volume) =>
    hasMoved(wrapper, volume) ||
    mounted.has(volume) ||
    wrapper.moved.includes(call.backend.ownership.ownerOf("volume", volume) ?? "");
}

/** Returns the endpoint for `GET /volumes`. Each engine applies the filters to its own volumes. */
export function listBothVolumes(wrapper: Wrapper): Endpoint {
  return async (call) => {
    const path = `/volumes?${call.query}`;
    const listed = await readDocker<VolumeList>(wrapper.dockerSocket, path, call.signal);
    const others = (listed?.Volumes ?? []).filter(({ Name }) => !hasMoved(wrapper, Name));

    const isShown = ofMovedProjects(call, wrapper);
    const taken = new Set(others.map(({ Name }) => Name));
    const own = filteredVolumes(call).filter(({ name }) => isShown(name) && !taken.has(name));
    const Volumes = [...others, ...own.map(volumeObject)];
    reply(call.response, { Volumes, Warnings: listed?.Warnings ?? null });
  };
}

/** Returns the endpoint for `GET /volumes/NAME`, or undefined if the volume is Docker's. */
export async function volumeEndpoint(
  wrapper: Wrapper,
  volume: string,
  signal: AbortSignal,
): Promise<Endpoint | undefined> {
  if (hasMoved(wrapper, volume)) return getVolume;
  const inDocker = await readDocker(wrapper.dockerSocket, `/volumes/${volume}`, signal);
  if (inDocker !== undefined) return undefined;
  return (call) => {
    if (!ofMovedProjects(call, wrapper)(call.name)) throw noSuchVolume(call.name);
    return getVolume(call);
  };
}
