import type { PostBackupRestore } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { isWithin, shellWord } from "@flotilla/internal";
import { below, listUses, type Use } from "../../data/index.js";
import { conflict } from "../../volumes/index.js";
import type { Known } from "../items.js";
import type { Source } from "../layers.js";
import type { Notices } from "../notices.js";
import type { Step } from "./plan-restore.js";

/**
 * Narrows the restore of a project to the local paths that it writes to. Those that it only reads are the
 * user's own work, such as a checkout with `.git`. A machine that replaces a lost one still gets all of them.
 * Throws if nothing is left.
 */
export function withoutReadOnly<S extends Source>(
  { view, models, projects }: Known,
  steps: readonly Step<S>[],
  { project, backup }: PostBackupRestore,
  notices: Notices,
): Step<S>[] {
  const uses = listUses({ view, models, ownership: projects.ownership });
  const option = backup === undefined ? "" : ` --backup ${shellWord(backup)}`;
  const hintFor = (path: string): string =>
    `to restore all of it: flotilla backup restore ${shellWord(path)}${option}`;

  const remaining: Step<S>[] = [];
  const skipped: string[] = [];
  for (const step of steps) {
    const path = localPathOf(step);
    const written = writtenSubpaths(step, uses);
    if (path === undefined || written.includes("")) {
      remaining.push(step);
      continue;
    }

    const only = intersection(step.only ?? [""], written).filter(
      (subpath) =>
        step.only?.includes(subpath) || !step.spared.some((one) => isWithin(subpath, one)),
    );
    if (only.length > 0) remaining.push({ ...step, only });
    else skipped.push(path);
    const others = only.map((subpath) => below(path, subpath)).join(" and ");
    const what = others === "" ? path : `${path}, apart from ${others}`;
    notices.add(harmless(`not restored: project ${project} only reads ${what}; ${hintFor(path)}`));
  }

  const [first] = skipped;
  if (remaining.length > 0 || first === undefined) return remaining;
  throw conflict(`project ${project} only reads ${first}`, hintFor(first));
}

/** Returns the local path whose files a step would replace, if it stays on its machine. */
function localPathOf({ item, machine }: Step): string | undefined {
  if (item?.machine !== machine) return undefined;
  return item.isOverride ? item.name : item.path;
}

/** Lists the relative paths of a step's data that are mounted writable. An empty one stands for all of it. */
function writtenSubpaths({ name, item, snapshot }: Step, uses: readonly Use[]): string[] {
  if (item?.isReadOnly) return [];
  // A single file is mounted by a subpath that does not exist on the machine.
  if (snapshot.file !== undefined) return [""];
  const written = uses.filter((use) => use.name === name && use.writable && !use.isRetired);
  // Nothing says any more which parts of retired data were written.
  return written.length === 0 ? [""] : written.map(({ subpath = "" }) => subpath);
}

/** Returns the relative paths that lie in both lists. */
function intersection(first: readonly string[], second: readonly string[]): string[] {
  const inside = (paths: readonly string[], outers: readonly string[]): string[] =>
    paths.filter((path) => outers.some((outer) => isWithin(path, outer)));
  return [...new Set([...inside(first, second), ...inside(second, first)])];
}
