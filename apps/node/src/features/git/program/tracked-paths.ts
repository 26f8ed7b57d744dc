/**
 * Containers may see a path in place or a pinned copy where the commit has configuration. Git never writes to
 * those. Once the two differ, the path gets the setting `upload`, as the hint of `unapplied-edit` advises a user.
 */
import { basename } from "node:path";
import type { Client, Consequence } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { Project } from "@flotilla/compose";
import type { ProjectPlan } from "@flotilla/deploy";
import {
  listLocalFiles,
  listVolumeFiles,
  mayBeSame,
  nameInVolume,
  readCopyRecord,
  type VolumeFiles,
} from "@flotilla/deploy/internal";
import { isWithin } from "@flotilla/internal";

/** The paths to upload from now on, and the files that containers would then no longer see. */
export interface Uploads {
  readonly paths: readonly string[];
  readonly consequences: readonly Consequence[];
}

/**
 * Finds the configuration that the commit changes. The plan names the edits since the last deployment. Files
 * that come from another directory have no such history, so with `compares` their content decides.
 */
export async function findUploads(
  api: Client,
  plan: ProjectPlan,
  compares: boolean,
): Promise<Uploads> {
  const paths: string[] = [];
  const consequences: Consequence[] = [];
  for (const bind of plan.binds) {
    const { action, isNew, setting, isWritable, isConfiguration, shown, source, volume } = bind;
    if (action !== "pin" || isNew || setting || (isWritable && !isConfiguration)) continue;
    const isEdited = plan.consequences?.some(({ name }) => name === `unapplied-edit:${shown}`);
    if (!isEdited && !compares) continue;

    const root = nameInVolume(bind);
    const tracked = await listLocalFiles(source, root, []);
    // A directory with only placeholders holds the user's files.
    const names = [...tracked.keys()].filter(
      (name) => !/^\.(git)?(keep|ignore)$/.test(basename(name)),
    );
    if (names.length === 0) continue;

    const { files, isComplete } = await listVolumeFiles({ api }, volume, () => false);
    const differs = (name: string): boolean =>
      !mayBeSame(tracked.get(name)?.signature, files.get(name)?.signature);
    if (!isEdited && !(isComplete && names.some(differs))) continue;
    paths.push(shown);

    const untracked = [...files.keys()].find(
      (name) => isWithin(`/${name}`, `/${root}`) && !tracked.has(name),
    );
    const written = isWritable
      ? await findWritten(api, volume, names.filter(differs), files)
      : undefined;
    if (untracked === undefined && written === undefined && isComplete) continue;

    const place = bind.linkedPath ?? `volume ${volume}`;
    const changes =
      written && `the changes that were made ${bind.isFile ? "there" : `to ${written}`}`;
    const lost = untracked ?? changes ?? "its other files";
    const message = `containers would get the commit's ${shown} in place of ${place}, and no longer see ${lost}`;
    const remedy =
      untracked === undefined && written
        ? "commit those changes before you accept"
        : "mount the tracked files singly";
    const hint = `${remedy}, or set ${shown} to in-place in x-flotilla.binds`;
    consequences.push(consequence("abandoned-data", shown, message, hint));
  }
  return { paths, consequences };
}

/** Returns the first of these files that the volume has in another version than the last deployed one. */
async function findWritten(
  api: Client,
  volume: string,
  names: readonly string[],
  files: VolumeFiles["files"],
): Promise<string | undefined> {
  const deployed = new Map((await readCopyRecord(api, volume))?.files);
  return names.find(
    (name) => files.has(name) && !mayBeSame(files.get(name)?.signature, deployed.get(name)),
  );
}

/** Returns a project in which these paths have the setting `upload`. */
export function withUploads(project: Project, paths: readonly string[]): Project {
  if (paths.length === 0) return project;
  const extension = project["x-flotilla"] as { readonly binds?: object } | undefined;
  const binds = {
    ...extension?.binds,
    ...Object.fromEntries(paths.map((path) => [path, "upload"])),
  };
  return { ...project, "x-flotilla": { ...extension, binds } };
}
