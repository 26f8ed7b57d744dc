import { stat } from "node:fs/promises";
import { join, posix } from "node:path";
import { readMountTable } from "@flotilla/internal/node";
import { flotillaDirectory } from "../data/places.js";
import type { VolumeMove } from "../data/plan-volumes.js";
import { mountedVolumes } from "../data/volume-uses.js";
import { type Direction, type Pair, type Sides, sectionOf } from "../sides.js";

/** A directory of the server that a container writes to, or a volume by its name in Flotilla. */
export type DataMount = { readonly destination: string } & (
  | { readonly path: string }
  | { readonly volume: string; readonly subpath?: string | undefined }
);

const SYSTEM_PATH = /^\/(?:(?:dev|proc|run|sys|var\/run)(?:\/|$)|$)/;

/** Returns the mounts that hold a container's data. `pid` is its main process on the side that runs. */
export async function dataMountsOf(pair: Pair, pid: number): Promise<DataMount[]> {
  const { volumes } = sectionOf(pair);
  const uses = mountedVolumes(pair);
  const mounts: DataMount[] = [];
  for (const mount of pair.container.Mounts) {
    const { Source: path, Destination: destination } = mount;
    const use = uses.find(({ dockerName }) => dockerName === mount.Name);
    if (use !== undefined) {
      const own = volumes.find((one) => posix.resolve("/", one.destination) === destination);
      mounts.push({ destination, volume: use.name, subpath: own?.subpath });
    } else if (mount.Type === "bind" && mount.RW && !SYSTEM_PATH.test(path)) {
      const isInUse = await hasMounted(pid, path).catch(() => false);
      if (isInUse && (await stat(path)).isDirectory()) mounts.push({ destination, path });
    }
  }
  return mounts;
}

/** Returns the directory that a mount must have after a move, unless it had no data to move. */
export async function expectedDirectory(
  sides: Sides,
  direction: Direction,
  mount: DataMount,
  moved: readonly VolumeMove[],
): Promise<string | undefined> {
  if ("path" in mount) return mount.path;
  const move = moved.findLast(({ name }) => name === mount.volume);
  if (move === undefined) return undefined;
  const root =
    direction === "to-docker"
      ? (await sides.docker.volume(move.dockerName))?.Mountpoint
      : await flotillaDirectory(sides, move.name);
  return root && join(root, mount.subpath ?? "");
}

/** Tells whether a process has a directory of the server as one of its mounts. */
export async function hasMounted(pid: number, directory: string): Promise<boolean> {
  const wanted = await stat(directory, { bigint: true });
  // A destination may lead through the container's symbolic links, but a mount point has none.
  const points = (await readMountTable(pid)).map(({ point }) => point);
  // A process that has changed its root, as HAProxy does, no longer shows its container's mounts.
  if (!points.includes("/proc")) return true;
  for (const point of points) {
    const found = await stat(`/proc/${pid}/root${point}`, { bigint: true }).catch(() => undefined);
    if (found?.dev === wanted.dev && found.ino === wanted.ino) return true;
  }
  return false;
}
