import { existsSync } from "node:fs";
import type { SourceInfo } from "@flotilla/client";
import { composeCommand } from "@flotilla/client/internal";
import { isWithin, shellWord } from "@flotilla/internal";
import type { Records } from "../../../state/records.js";
import type { Item } from "../items.js";
import type { RecordEditor } from "./saved-store.js";

/** The facts of a recovery that decide which overrides the new machine gets. */
interface OverrideMove {
  /** The ID of the new machine. */
  readonly machine: string;
  readonly restoredPaths: readonly string[];
  readonly isTrial: boolean;
}

/**
 * Gives the overrides of the old machines to the new one, so that it mounts the same local paths in place of
 * their uploads. A trial gets only the restored ones: other files there may be the original's, on a file server.
 */
export async function moveOverrides(
  records: RecordEditor,
  { machine, restoredPaths, isTrial }: OverrideMove,
): Promise<void> {
  const isRestored = (path: string): boolean =>
    restoredPaths.some((outer) => isWithin(path, outer));
  const byProject = new Map<string, Records["localPaths"]>();
  for (const [key, record] of await records.list("localPaths")) {
    const [project = ""] = key.split("/");
    const earlier = byProject.get(project)?.mounts ?? [];
    const added = record.mounts
      .filter((mount) => !isTrial || isRestored(mount.source))
      .filter((mount) => !earlier.some(({ service }) => service === mount.service));
    byProject.set(project, { ...record, mounts: [...earlier, ...added] });
  }

  for (const [project, record] of byProject) {
    await records.put("localPaths", `${project}/${machine}`, record);
  }
}

/** Returns a note for each project that says how to get its files back, or how to apply those that have survived. */
export async function sourceNotes(
  records: RecordEditor,
  items: readonly Item[],
): Promise<string[]> {
  const declarations = await records.list("declaration");
  const projects = await records.list("project");
  return [...projects.keys()].flatMap((project) => {
    const { source, services } = declarations.get(project)?.applied ?? {};
    if (services?.length === 0) return [];
    if (services?.every(({ isOfFolder }) => isOfFolder)) {
      return `The units of folder ${project} are restored, but its unit files and env files are in no backup. You need your own copy for its next deploy.`;
    }
    if (source === undefined) {
      return `The Compose and env files of project ${project} are in no backup. Put your own copy into its earlier folder.`;
    }
    // The last deployer has stated the folder, which may be a laptop's or a limited caller's invention.
    const { directory } = source;
    const localPaths = items
      .filter((item) => item.project === project)
      .flatMap((item) => (item.isOverride ? item.name : (item.path ?? [])));
    const isConfirmed = directory !== "/" && localPaths.some((path) => isWithin(path, directory));
    // A checkout would replace them with the older ones of the backup.
    if (isConfirmed && source.composeFiles.every((file) => existsSync(file))) {
      return presentFilesNote(project, source);
    }
    const folder = isConfirmed ? directory : `./${project}`;
    const command = `flotilla compose -p ${project} checkout ${shellWord(folder)}`;
    return `To write the Compose and env files of project ${project}: ${command}`;
  });
}

/** Env files that Git ignores may be missing from the folder, so the note also says how to get those. */
function presentFilesNote(project: string, source: SourceInfo): string {
  return [
    `Project ${project} has the images, routes and passwords of the backup. Its folder has Compose files, which may be newer.`,
    `  If it lacks an env file, copy that from a checkout: flotilla compose -p ${project} checkout ./${project}-from-backup`,
    `  Then apply its files: ${composeCommand(project, source)} up`,
  ].join("\n");
}
