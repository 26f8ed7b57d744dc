import { mkdtemp, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import { unsealFiles } from "../cluster-state.js";
import { descendsFrom, lastStates } from "../history.js";
import type { Restic } from "../restic/restic.js";
import type { Snapshot } from "../restic/snapshots.js";
import { ROOT, restoreFiles } from "../restic/transfer.js";
import { ACCESS_FILE, type AccessState, markOf } from "./access-state.js";

/** The snapshots that are tried if the newest cannot be read. */
const ATTEMPTS_MAX = 5;

/** The access state that a restore applies to its backup. */
export interface NewestAccess {
  /** Absent if the backup has the newest itself, or if no newer one can be read. */
  readonly found?: { readonly state: AccessState; readonly began: string };
  readonly consequences: readonly Consequence[];
}

/** Returns the snapshots whose access state is newer than a backup's, newest first. `all` is sorted by time. */
export function laterAccess(all: readonly Snapshot[], backup: Snapshot): Snapshot[] {
  const own = markOf(backup);
  const isOfSameMaker = (a: Snapshot, b: Snapshot): boolean => a.restores === b.restores;
  const family = all.filter((one) => one.access !== undefined && descendsFrom(one, backup));

  // If the cluster and its copy have run side by side, the user has chosen between them with the backup.
  const rivals = lastStates(family);
  const last = rivals.find((one) => isOfSameMaker(one, backup)) ?? rivals[0];
  if (last === undefined) return [];

  // A backup has the time at which it began, but reads the state at its end. So revisions give the order.
  const isLater = (one: Snapshot): boolean =>
    backup.access === undefined
      ? one.time > backup.time
      : !isOfSameMaker(one, backup) || markOf(one).revision > own.revision;
  const generationOf = ({ restores = "" }: Snapshot): number => restores.length;
  const later = family
    .filter((one) => descendsFrom(last, one) && isLater(one))
    .sort((a, b) => generationOf(b) - generationOf(a) || markOf(b).revision - markOf(a).revision);
  return later[0] && markOf(later[0]).digest === own.digest ? [] : later;
}

/** Reads the newest access state of a backup's cluster. It is a consequence if that cannot be done. */
export async function readNewestAccess(
  restic: Restic,
  later: readonly Snapshot[],
  password: string,
): Promise<NewestAccess> {
  const consequences: Consequence[] = [];
  for (const { id, began } of later.slice(0, ATTEMPTS_MAX)) {
    try {
      const state = await readSnapshot(restic, id, password);
      return { found: { state, began }, consequences };
    } catch (error) {
      if (consequences.length > 0) continue;
      const text = `passwords and revocations up to ${began} may be undone, because their snapshot ${id.slice(0, 8)} cannot be read: ${messageOf(error)}`;
      consequences.push(consequence("older-access", "cluster", text));
    }
  }
  return { consequences };
}

async function readSnapshot(restic: Restic, id: string, password: string): Promise<AccessState> {
  const { signal } = new AbortController();
  const directory = await mkdtemp(join(restic.scratch, "access-"));
  await restoreFiles(restic, id, directory, signal, ["--include", `/${ROOT}/${ACCESS_FILE}.enc`]);
  await unsealFiles(directory, [ACCESS_FILE], password);
  return JSON.parse(await readFile(join(directory, ACCESS_FILE), "utf8")) as AccessState;
}
