import { type MountTable, readMountTable } from "../../volumes/index.js";
import { below, isWithin, subpathIn } from "../places.js";

/**
 * Returns the path of the host that a container has mounted at `destination`, if that is no longer the
 * real path `expected`, as after its directory was renamed. A directory that was deleted has no path.
 */
export function sourceOfMount(
  container: MountTable,
  destination: string,
  host: MountTable,
  expected: string,
): string | undefined {
  const mount = container.findLast(({ point }) => point === destination);
  if (mount === undefined || mount.root.endsWith("//deleted")) return undefined;

  // Without a mount namespace of its own, the process is not the container's, as under a Docker Engine.
  if (host.some(({ point, root }) => point === destination && root === mount.root))
    return undefined;

  // Find each path under which the host sees the mounted directory.
  const views = host.filter(
    ({ device, root }) => device === mount.device && isWithin(mount.root, root),
  );
  const paths = views.map(({ point, root }) => below(point, subpathIn(root, mount.root)));
  // A volume that is linked to a single file is mounted with the subpath `content`.
  if (paths.some((path) => path === expected || `${path}/content` === expected)) return undefined;

  // Prefer the path in the same mount as the expected one.
  const nearest = views.findLastIndex(({ point }) => isWithin(expected, point));
  return paths[Math.max(0, nearest)];
}

/** Returns the mount points at and below a real path. */
export async function mountsWithin(path: string): Promise<string[]> {
  const table = await readMountTable("self");
  return table.map(({ point }) => point).filter((point) => isWithin(point, path));
}

/** Tells whether one mount has both real paths, so that files can be linked from one to the other. */
export async function isSameMount(one: string, other: string): Promise<boolean> {
  const mounts = await mountsWithin("/");
  return mounts.every((mount) => isWithin(one, mount) === isWithin(other, mount));
}
