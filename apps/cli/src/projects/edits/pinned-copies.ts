// Finds local edits of paths that were copied into a volume once. No command applies those.
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Client } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";
import type { ReadProject } from "@flotilla/deploy/internal";
import { ifAbsent } from "@flotilla/deploy/internal/light";

/** The most entries of one pinned directory that are examined. */
const ENTRIES_MAX = 2_000;

/**
 * Returns the pinned paths that have a file which was modified after the project's last `up`. The
 * containers change their copy, so contents cannot be compared.
 */
export async function editedPinnedPaths(api: Client, read: ReadProject): Promise<BindPlan[]> {
  const pinned = read.binds.filter(
    ({ action, inPlace, isNew, linkedPath }) =>
      action === "pin" && !inPlace && !isNew && !linkedPath,
  );
  if (pinned.length === 0) return [];

  const deployedAt = await lastUpAt(api, read);
  const { birthtimeMs } = await stat(read.project.directory);
  // All files of a fresh checkout are new.
  if (deployedAt === undefined || birthtimeMs > deployedAt) return [];

  const edited: BindPlan[] = [];
  for (const bind of pinned) {
    if (await hasNewerFile(bind, deployedAt)) edited.push(bind);
  }
  return edited;
}

/** The cluster keeps few deployments, so restarts may have displaced the last `up`. */
async function lastUpAt(
  api: Client,
  { project, deployments }: ReadProject,
): Promise<number | undefined> {
  const lastUp = deployments.findLast(({ action, phase }) => action === "up" && phase === "done");
  if (lastUp !== undefined) return lastUp.at;
  const revisions = await api.projects.revisions(project.name).catch(ifAbsent);
  return revisions?.at(-1)?.at;
}

async function hasNewerFile({ source, content }: BindPlan, sinceMs: number): Promise<boolean> {
  // Other mounts provide the paths in `skip`.
  const skipped = new Set([".git", ...content.skip].map((path) => join(source, path)));
  const paths = [source];
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    const found = skipped.has(path) ? undefined : await stat(path).catch(() => undefined);
    if (found?.isFile() && found.mtimeMs > sinceMs) return true;
    if (!found?.isDirectory()) continue;

    const entries = await readdir(path, { withFileTypes: true }).catch(() => []);
    for (const entry of entries) {
      if (paths.length >= ENTRIES_MAX) break;
      if (!entry.isSymbolicLink()) paths.push(join(path, entry.name));
    }
  }
  return false;
}
