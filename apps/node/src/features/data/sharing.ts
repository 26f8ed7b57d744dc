import { posix } from "node:path";
import type { KnownFinding } from "@flotilla/client";
import { isWithin, shellWord } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { allModels, keptCopies } from "../volumes/index.js";
import { DataMap, isHostPath, type Mount, type Overlap } from "./map.js";
import { below, isConfigurationTarget, relationOf, whyNotData } from "./places.js";
import { declaredPathOf, type Known, listUses, type Use } from "./uses.js";

// Two programs that each take a directory for their own destroy its data. So does a copy that reaches
// production through a socket. New deployments are refused, and existing ones get a finding.

/** Throws NodeError if a project would begin to write to a path in its folder that is another project's own. */
export function refuseSecondOwner(
  known: Known,
  project: string,
  machine: string,
  path: string,
): void {
  const map = new DataMap(known);
  const writers = map.overlapping({ name: path, machine }).filter(isWriterAt);
  if (writers.some((writer) => writer.project === project)) return;
  const owner = writers.find((writer) => isOwnDirectory(known, writer));
  if (owner === undefined) return;
  const message = `cannot run project ${project} on ${path}: project ${owner.project} keeps its data there`;
  const hint = `if it is the same application, add -p ${owner.project}`;
  throw new NodeError("project-conflict", message, { hint });
}

/**
 * Returns a function that finds another project or unit that writes to a volume or path which a copy mounts,
 * unless the copy has a grant for it. A read-only mount does not stop connections to a socket in it.
 */
export function writersBesideCopy(
  known: Known,
  project: string,
): (source: string) => string | undefined {
  const map = new DataMap(known);
  let written: Use[] | undefined;
  return (source) => {
    // Programs put no sockets in /etc, and people often mount its files without `:ro`.
    if (known.ownership.mayUse(project, "volume", source) || /^\/etc\//.test(source))
      return undefined;
    written ??= listUses(known).filter(
      (use) =>
        use.writable &&
        !use.isRetired &&
        use.project !== project &&
        (use.type === "volume" || !whyNotData(use.name)),
    );
    const place = map.placeOf({ name: source });
    const writer = written.find(({ name, subpath, machine }) =>
      relationOf(map.placeOf({ name: below(name, subpath), ...(machine && { machine }) }), place),
    );
    return writer && (writer.project === undefined ? writer.unit : `project ${writer.project}`);
  };
}

/** Returns the command that lets a copy mount data that others write. */
export function grantCommand(project: string, source: string): string {
  return `flotilla project grant ${project} --volume ${shellWord(source)}`;
}

/** Finds the deployed units that would be refused now. */
export function sharingFindings(known: Known): KnownFinding[] {
  const map = new DataMap(known);
  return [...sharedDirectories(known, map), ...exposedToCopies(known, map)];
}

/** Finds the directories that two projects each take for their own. */
function sharedDirectories(known: Known, map: DataMap): KnownFinding[] {
  const linked = keptCopies(known.view).filter(({ path }) => path !== undefined);
  return linked.flatMap(({ name }): KnownFinding[] => {
    const owners = map
      .overlapping({ name })
      .filter((mount) => isWriterAt(mount) && isOwnDirectory(known, mount));
    const own = owners.find(({ source }) => source === name);
    const other = owners.find(({ project }) => project !== own?.project);
    if (own === undefined || other === undefined) return [];
    const what = `projects ${own.project} and ${other.project} both keep their data in ${own.path}`;
    const hint = "if they are the same application, take down the project that you no longer use";
    return [{ severity: "warning", code: "data-shared", where: name, what, hint }];
  });
}

/** Finds the data that a project copy mounts while others write to it. */
function exposedToCopies(known: Known, map: DataMap): KnownFinding[] {
  const copies = [...known.view.records.project].filter(([, { value }]) => value.copy);
  return copies.flatMap(([project]) => {
    const writerOf = writersBesideCopy(known, project);
    return [...mountedBy(known, map, project)].flatMap(([source, unit]): KnownFinding[] => {
      const writer = writerOf(source);
      if (writer === undefined) return [];
      const what = `it is a copy, but could reach ${writer} through a socket in ${source}`;
      const hint = `remove the mount from the copy, or accept it with ${grantCommand(project, source)}`;
      return [
        { severity: "warning", code: "copy-shares-data", where: unit, key: source, what, hint },
      ];
    });
  });
}

/** Returns the volumes and host paths that a project's units mount, each with one of those units. */
export function mountedBy(known: Known, map: DataMap, project: string): Map<string, string> {
  const own = allModels(known).filter(({ name }) => map.projectOf(name.name) === project);
  return new Map(
    own.flatMap((model) =>
      map.declaredMounts(model).map(({ source }) => [source, model.name.name] as const),
    ),
  );
}

function isWriterAt({ writable, relation, destination }: Overlap): boolean {
  return writable && relation === "at" && !isConfigurationTarget(destination);
}

/** Tells whether a mount is of a path that is in place and lies in its project's own folder. */
export function isOwnDirectory(
  known: Known,
  { project, source }: Pick<Mount, "project" | "source">,
): boolean {
  if (project === undefined || isHostPath(source)) return false;
  const link = keptCopies(known.view).find((copy) => copy.name === source && copy.path);
  if (link?.path === undefined) return false;

  const local = declaredPathOf(known, project, source);
  if (local !== undefined) return local.shown === "." || local.shown.startsWith("./");

  // A project last deployed by 0.5.0 declares no paths, and has its folder in `localPaths`. An older one has neither.
  const folder = known.view.records.localPaths.get(`${project}/${link.machine}`)?.value.directory;
  if (folder !== undefined && isWithin(link.path, folder)) return true;
  return source.endsWith(`.${posix.basename(link.path)}`);
}
