/** Supports a project that is deployed from several directories, each with its own linked volumes. */
import { lstat, readdir, readFile, realpath, stat } from "node:fs/promises";
import { join, relative } from "node:path";
import type { ProjectPaths, VolumeInfo } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";
import { DeployError } from "../errors.js";
import { isInEffect } from "./groups.js";
import { identityOf } from "./linked-paths.js";
import type { PathTerms } from "./terms.js";
import { createdAt } from "./volume-files.js";

/** Returns the paths of a machine's linked volumes, by volume. */
export function linksOn(machine: string, volumes: readonly VolumeInfo[]): Map<string, string> {
  const links = new Map<string, string>();
  for (const volume of volumes.filter(isInEffect)) {
    if (volume.machine === machine && volume.path !== undefined)
      links.set(volume.name, volume.path);
  }
  return links;
}

/** Sorts volumes from old to new. Links that the last successful `up` has not used come before all others. */
export function inOrderOfUse(
  volumes: readonly VolumeInfo[],
  { mounts }: ProjectPaths,
): VolumeInfo[] {
  const sources = new Set(mounts.map(({ source }) => source));
  const rank = ({ path }: VolumeInfo): number => (path === undefined || sources.has(path) ? 1 : 0);
  // The first call of localeCompare loads the collation tables, which is a twentieth of an unchanged `up`.
  const byId = (a: VolumeInfo, b: VolumeInfo): number => Number(a.id > b.id) - Number(a.id < b.id);
  return volumes.toSorted((a, b) => rank(a) - rank(b) || byId(a, b));
}

/** Throws if the switch to this checkout would leave behind what a container may have written to another. */
export async function checkCheckoutWrites(
  binds: readonly BindPlan[],
  volumes: readonly VolumeInfo[],
  terms: PathTerms,
): Promise<void> {
  for (const { replaces, isWritable, source, shown } of binds) {
    const link = volumes.find(({ name }) => name === replaces);
    if (link?.path === undefined || !isWritable) continue;

    const changed = await findLeftChange(link.path, source, createdAt(link));
    if (changed === undefined) continue;
    const cause = `${changed} has changed since it was mounted, and a container may have written to it`;
    const discard = `add :ro to its mounts, or set ${terms.setting(shown, "upload")}`;
    throw new DeployError("data-conflict", `cannot mount ${shown} from this directory: ${cause}`, {
      hint: `to keep the change, copy that file here; to go without it, ${discard}`,
    });
  }
}

/** Returns a file at or below `before` that was modified after a time, and that differs in `now`. */
async function findLeftChange(
  before: string,
  now: string,
  since: number,
): Promise<string | undefined> {
  const identity = await identityOf(before);
  if (identity === undefined || identity === (await identityOf(now))) return undefined;

  // The loop also visits the paths that it appends.
  const root = await realpath(before);
  const paths = [root];
  for (const path of paths) {
    const stats = await lstat(path);
    if (stats.isDirectory()) {
      for (const name of await readdir(path)) if (name !== ".git") paths.push(join(path, name));
    } else if (stats.isFile() && stats.mtimeMs > since) {
      const isKept = await haveSameContent(path, join(now, relative(root, path))).catch(
        () => false,
      );
      if (!isKept) return path;
    }
  }
  return undefined;
}

async function haveSameContent(first: string, second: string): Promise<boolean> {
  if ((await stat(first)).size !== (await stat(second)).size) return false;
  return (await readFile(first)).equals(await readFile(second));
}
