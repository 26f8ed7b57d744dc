import { isWithin } from "@flotilla/internal";
import { type MountTable, readMountTable } from "../../volumes/index.js";
import { below, subpathIn } from "../places.js";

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

/**
 * Returns the host's mount point that covers the directory which a container has at `inContainer`, if that
 * directory is hidden at the real path `onHost`. It compares mount tables, because the device and inode numbers
 * of one directory can differ between two looks on btrfs and FUSE.
 */
export function coveringMount(
  container: MountTable,
  inContainer: string,
  host: MountTable,
  onHost: string,
): string | undefined {
  const used = innermostMount(container, inContainer);
  // Nothing can be written to the trigger of an automount.
  if (used === undefined || used.type === "autofs") return undefined;
  const directory = directoryAt(used, inContainer);

  // Without a mount namespace of its own, the process is not the container's, as under a Docker Engine.
  const twin = innermostMount(host, inContainer);
  if (twin !== undefined && directoryAt(twin, inContainer) === directory) return undefined;

  const layers = host.filter(({ point }) => isWithin(onHost, point));
  const top = layers.at(-1);
  if (top === undefined || directoryAt(top, onHost) === directory) return undefined;
  const isCovered = layers.some(
    (layer) => isWithin(top.point, layer.point) && directoryAt(layer, onHost) === directory,
  );
  return isCovered ? top.point : undefined;
}

/** Returns the mount with the longest point that has a path. Of several at one point, it is the last. */
function innermostMount(table: MountTable, path: string): MountTable[number] | undefined {
  const around = table.filter(({ point }) => isWithin(path, point));
  return around.sort((a, b) => a.point.length - b.point.length).at(-1);
}

/** Identifies the directory that a mount has at a path, in the same way for all mount namespaces. */
function directoryAt({ device, root, point }: MountTable[number], path: string): string {
  return `${device} ${below(root, subpathIn(point, path))}`;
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
