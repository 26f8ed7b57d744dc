import { type DockerVolume, dockerVolumes, inspectVolume } from "@flotilla/client/internal/docker";
import { volumeCopies } from "../view/volume-copies.js";
import { type DockerCall, DockerError, type Endpoint, reply, visible } from "./call.js";
import { byFlag, byLabel, byPattern, readFilters, testOf } from "./filters.js";

/** `GET /volumes`. */
export const listDockerVolumes: Endpoint = (call) =>
  reply(call.response, { Volumes: filteredVolumes(call).map(volumeObject), Warnings: null });

/** Returns the volumes that the client sees and that the request's filters select. */
export function filteredVolumes(call: DockerCall): DockerVolume[] {
  const test = testOf<DockerVolume>(readFilters(call), {
    name: byPattern(({ name }) => [name]),
    label: byLabel(({ labels }) => labels),
    driver: (value) => () => value === "local",
    dangling: byFlag(({ units }) => units.length === 0),
  });
  return volumesOf(call).filter(test);
}

/** `GET /volumes/NAME`. */
export const getVolume: Endpoint = (call) => {
  const volume = volumesOf(call).find(({ name }) => name === call.name);
  if (volume === undefined) throw noSuchVolume(call.name);
  reply(call.response, volumeObject(volume));
};

/** Returns Docker's error for a missing volume. */
export function noSuchVolume(name: string): DockerError {
  return new DockerError(404, `get ${name}: no such volume`);
}

/** A client that sees only a project sees that one's volumes, and those of its containers. */
function volumesOf(call: DockerCall): DockerVolume[] {
  const { client, backend } = call;
  const ownerOf = (name: string): string | undefined => backend.ownership.ownerOf("volume", name);
  const all = dockerVolumes({
    copies: volumeCopies(backend).filter(({ machine }) => (client.machine ?? machine) === machine),
    hasUnit: (unit) => backend.view.units.has(unit),
    ownerOf,
  });
  if (client.project === undefined) return all;

  const mounts = visible(call).flatMap(({ details }) => details.mounts);
  const mounted = new Set(mounts.map(({ source }) => source));
  return all.filter(({ name }) => ownerOf(name) === client.project || mounted.has(name));
}

/** Docker's schema requires these fields, and generated clients reject a volume without them. */
export function volumeObject(volume: DockerVolume): object {
  return { ...inspectVolume(volume), Mountpoint: volume.path ?? "", Options: null };
}
