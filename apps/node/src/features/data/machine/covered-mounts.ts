/**
 * Finds the containers that still use a directory which the host has since covered with a mount, as when a disk is
 * mounted after their start. A capture reads the host's path, so it lacks what they write.
 */

import { opendir } from "node:fs/promises";
import { posix } from "node:path";
import { isWithin } from "@flotilla/internal";
import type { LocalSupervisor } from "@flotilla/supervisor";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";
import { type MountTable, readMountTable } from "../../volumes/index.js";
import { DataMap, type DataRef, type Mount } from "../map.js";
import { below, hasFiles, subpathIn } from "../places.js";
import { coveringMount } from "./mounts.js";

type Machine = Pick<FeatureContext, "view" | "models"> & {
  readonly supervisor: Pick<LocalSupervisor, "list">;
};

/** Looks for running writers of some data that use a covered directory, and returns the error that names them. */
export async function findCoveredMounts(
  machine: Machine,
  data: DataRef,
): Promise<NodeError | undefined> {
  const map = new DataMap(machine);
  const { path } = map.placeOf(data);
  if (!hasFiles(path)) return undefined;

  const excluded = (data.excluded ?? []).map((inner) => below(path, inner));
  const pids = new Map(machine.supervisor.list().map(({ name, mainPid }) => [name, mainPid]));
  const host = await readMountTable("self");
  const points = host
    .map(({ point }) => point)
    .filter((point) => !excluded.some((inner) => isWithin(point, inner)));

  const uses = new Set<string>();
  for (const mount of map.overlapping(data)) {
    const pid = pids.get(mount.unit);
    if (!pid || !mount.writable || mount.relation === "around") continue;
    const use = await describeCoveredUse(mount, pid, host, points);
    if (use !== undefined) uses.add(use);
  }
  if (uses.size === 0) return undefined;

  return new NodeError("failed", [...uses].join(", and "), {
    hint: "the mount hides the container's files there: copy them out, then restart the container; if it has restarted already, unmount the disk to see them",
  });
}

/** Describes the first covered directory of a mount: its source, or one of the mount `points` inside that. */
async function describeCoveredUse(
  { unit, path: source, destination }: Mount,
  pid: number,
  host: MountTable,
  points: readonly string[],
): Promise<string | undefined> {
  // The process may have exited meanwhile.
  const own = await readMountTable(pid).catch(() => []);
  const inside = points.filter((point) => isWithin(point, source));

  for (const path of new Set([source, ...inside])) {
    const inContainer = posix.resolve("/", destination, subpathIn(source, path));
    const cover = coveringMount(own, inContainer, host, path);
    if (cover === undefined) continue;
    // Disks come and go inside a large folder, and its containers need not use their mount points.
    if (path !== source && !(await hasEntries(`/proc/${pid}/root${inContainer}`))) continue;
    return `the container of ${unit} still uses the folder ${path} that the disk at ${cover} now covers`;
  }
  return undefined;
}

/** Tells whether a path is certainly a directory with entries. */
async function hasEntries(path: string): Promise<boolean> {
  try {
    for await (const _entry of await opendir(path)) return true;
    return false;
  } catch {
    return false;
  }
}
