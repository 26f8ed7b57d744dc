import { posix } from "node:path";
import type { DockerClient } from "../docker/client.js";
import type { DockerContainer } from "../docker/types.js";

/** An entry of `docker diff`. */
interface Change {
  readonly Path: string;
  readonly Kind: number;
}

const DELETED = 2;

/** Paths that programs create again at each start. */
const TRANSIENT = [
  /^\/(?:dev|run|tmp|var\/(?:cache|lock|log|run|tmp))(?:\/|$)/,
  /\/(?:__pycache__|\.cache)(?:\/|$)/,
  /\.(?:pid|sock)$/,
  /\/docker-init$/,
];

/** Lists the paths that a container has written outside its mounts. A new container does not get them. */
export async function layerFiles(
  docker: DockerClient,
  container: DockerContainer,
): Promise<string[]> {
  const changes = await docker.json<Change[] | null>("GET", `/containers/${container.Id}/changes`);
  return lastingPaths(
    changes ?? [],
    container.Mounts.map(({ Destination }) => Destination),
  );
}

/** Leaves out deletions, mount points, transient files, and directories that only lead to other changes. */
export function lastingPaths(changes: readonly Change[], mountPoints: readonly string[]): string[] {
  const parents = new Set(changes.map(({ Path }) => posix.dirname(Path)));
  return changes
    .flatMap(({ Path, Kind }) => (Kind === DELETED || parents.has(Path) ? [] : Path))
    .filter((path) => !mountPoints.some((point) => `${point}/`.startsWith(`${path}/`)))
    .filter((path) => !TRANSIENT.some((pattern) => pattern.test(path)))
    .sort();
}
