/**
 * Finds the directories whose files apply to a folder. Podman reads one tree as a whole. A folder may be
 * that tree or a part of it, and its units come out the same either way.
 */
import { existsSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import type { Diagnostic } from "@flotilla/units";
import { isQuadletName } from "@flotilla/units/internal";
import { fileDiagnostic } from "../draft.js";
import { canList, entriesOf, isDirectory, unitFilesIn } from "../listing.js";
import { declaredWrites } from "./declared-writes.js";
import { type WrittenPath, WrittenPaths } from "./written-paths.js";

/** It reaches a checkout's root from `APPLICATION/.config/containers/systemd`. */
const LEVELS_UP_MAX = 4;
const LEVELS_DOWN_MAX = 6;
/** The limit applies once to the folder, and once to the rest of its tree. */
const DIRECTORIES_MAX = 2000;

const NOT_SEARCHED = /^\.(?!config$)|\.(?:d|wants|requires|upholds)$|^node_modules$/;
const SHARED_ENTRY = /\.(?:network|volume)$|(?:^|\.)(?:container|pod|environment)\.d$/;

/** The directories of a folder's tree. Each path begins as `directory` does. */
export interface Tree {
  readonly directory: string;
  /** The directories with its units: the folder itself, and the subdirectories with a Quadlet file. */
  readonly own: readonly string[];
  /** The directories that contain the folder, the outermost first. */
  readonly above: readonly string[];
  /** All other directories of the tree, inside and outside of the folder. */
  readonly others: readonly string[];
  /** The directory from which Podman reads the tree, if the folder is in one. */
  readonly podmanRoot?: string | undefined;
  /** The subdirectories that are not read, because a container or another user can write to them. */
  readonly unread: readonly string[];
  /** The directories that may hide more of its units, because they were not searched to the end. */
  readonly unsearched: readonly string[];
  /** Whether `environment.d` applies. */
  readonly hasEnvironment: boolean;
  readonly written: WrittenPaths;
  readonly diagnostics: readonly Diagnostic[];
}

interface Search {
  readonly directory: string;
  readonly written: WrittenPaths;
  /** Real paths, because links may form a cycle. */
  readonly visited: Set<string>;
  /** The directories that were not entered, because a container can write to them. */
  readonly avoided: string[];
}

/** Returns a tree of only one directory. */
export function singleDirectory(directory: string, known: readonly WrittenPath[] = []): Tree {
  const written = new WrittenPaths();
  written.add([...known, ...declaredWrites(directory)]);
  return {
    directory,
    own: [directory],
    above: [],
    others: [],
    unread: [],
    unsearched: [],
    hasEnvironment: false,
    written,
    diagnostics: [],
  };
}

/** Searches a folder's tree. `known` has the paths that containers write to, besides those that it mounts. */
export function findTree(directory: string, known: readonly WrittenPath[] = []): Tree {
  const { written } = singleDirectory(directory, known);
  const search: Search = { directory, written, visited: new Set(), avoided: [] };
  const ancestors = ancestorsOf(directory);
  for (const path of [directory, ...ancestors]) search.visited.add(realpathSync(path));
  written.add(ancestors.flatMap(declaredWrites));

  const below = descend(search, directory, DIRECTORIES_MAX);
  const avoidedBelow = [...search.avoided];
  const beside: string[] = [];
  // A mere parent, such as /srv, holds unrelated directories.
  for (const ancestor of ancestors.some(isTop) ? ancestors : []) {
    beside.push(...descend(search, ancestor, DIRECTORIES_MAX - beside.length));
  }

  // A mount that was found late may cover a directory that was entered early.
  const isSafe = (path: string): boolean => written.covering(path).length === 0;
  const unsafe = [...avoidedBelow, ...below.filter((path) => !isSafe(path))];
  const own = [directory, ...below.filter(isSafe).filter(hasQuadletFiles)];
  const isCut = below.length === DIRECTORIES_MAX;
  const closed = [...avoidedBelow, ...below].filter((path) => isSafe(path) && !canList(path));
  return {
    directory,
    own,
    above: ancestors.toReversed(),
    others: [...below, ...beside].filter((path) => !own.includes(path) && isSafe(path)),
    podmanRoot: [directory, ...ancestors].findLast(isPodmanRoot),
    unread: unsafe,
    unsearched: isCut ? [directory] : closed,
    hasEnvironment: true,
    written,
    diagnostics: [
      ...unsafe.filter(hasQuadletFiles).map((path) => unreadWarning(path, written)),
      ...unreadParent(directory, ancestors).map((path) => unreadWarning(path, written)),
      ...(isCut ? [limitWarning(directory)] : []),
    ],
  };
}

/** Returns the directories whose drop-ins apply to the units of `directory`, the outermost first. */
export function lineageOf(tree: Tree, directory: string): string[] {
  const ancestors = tree.above.map((path) => resolve(path));
  const outer = ancestors.findLastIndex((path) => contains(path, directory));
  const isOwn = contains(tree.directory, directory);
  const start = isOwn ? tree.directory : (tree.above[outer] ?? directory);

  const names = relative(start, directory).split(sep).filter(Boolean);
  const inner = names.map((_, index) => join(start, ...names.slice(0, index + 1)));
  return [...(isOwn ? tree.above : tree.above.slice(0, Math.max(outer, 0))), start, ...inner];
}

/** Tells whether a path is a directory or lies in it, by their texts. */
export function contains(directory: string, path: string): boolean {
  return relative(directory, path).split(sep)[0] !== "..";
}

/** Lists the paths of the unit files in and below some directories, without reading any. */
export function unitFilesBelow(directories: readonly string[]): string[] {
  const found = [...directories];
  // The iteration also visits the entries that it adds.
  for (const path of found) {
    if (found.length < DIRECTORIES_MAX)
      found.push(...subdirectoriesOf(path).slice(0, DIRECTORIES_MAX));
  }
  return found.flatMap((path) => readableUnitFiles(path).map((file) => join(path, file)));
}

/** Returns the parent, and the further directories up to the tree's top. The nearest comes first. */
function ancestorsOf(directory: string): string[] {
  const found: string[] = [];
  for (let path = join(directory, ".."); found.length < LEVELS_UP_MAX; path = join(path, "..")) {
    const absolute = resolve(path);
    const isBoundary = [dirname(absolute), homedir(), "/etc"].includes(absolute);
    if (isBoundary || isOfOthers(path, directory)) break;
    found.push(path);
  }
  return found.slice(0, Math.max(1, found.findLastIndex(isTop) + 1));
}

/** Returns the parent if it has shared files, and only its owner or mode keeps it out of the tree. */
function unreadParent(directory: string, ancestors: readonly string[]): string[] {
  const parent = join(directory, "..");
  if (ancestors.length > 0 || !isOfOthers(parent, directory)) return [];
  return entriesOf(parent).some((entry) => SHARED_ENTRY.test(entry)) ? [parent] : [];
}

function isTop(path: string): boolean {
  return isPodmanRoot(path) || existsSync(join(path, ".git"));
}

function isPodmanRoot(path: string): boolean {
  return basename(resolve(path)) === "systemd";
}

/** Tells whether a user who cannot edit the folder could put files into a directory, as into /tmp. */
export function isOfOthers(path: string, folder: string): boolean {
  const [its, own] = [statSync(path), statSync(folder)];
  const isPublic = (mode: number): boolean => (mode & 0o002) !== 0;
  // On a Windows drive, every directory has such a mode.
  if (isPublic(its.mode) && (!isPublic(own.mode) || (its.mode & 0o1000) !== 0)) return true;
  // biome-ignore lint/style/noRestrictedGlobals: the files are read as this user, whom no argument can change.
  return ![0, own.uid, process.getuid?.()].includes(its.uid);
}

/** Lists at most `limit` directories below `start`, level by level, and records their mounts. */
function descend(search: Search, start: string, limit: number): string[] {
  const found: string[] = [];
  let level = [start];
  for (let depth = 0; depth < LEVELS_DOWN_MAX; depth++) {
    const next: string[] = [];
    for (const path of level.flatMap(subdirectoriesOf)) {
      if (found.length + next.length < limit && enter(search, path)) next.push(path);
    }
    search.written.add(next.flatMap(declaredWrites));
    found.push(...next);
    level = next;
  }
  return found;
}

function subdirectoriesOf(directory: string): string[] {
  const names = entriesOf(directory).filter((name) => !NOT_SEARCHED.test(name));
  return names.map((name) => join(directory, name)).filter(isDirectory);
}

/** Tells whether a directory is new to the search and may be read. */
function enter({ directory, written, visited, avoided }: Search, path: string): boolean {
  if (written.covering(path).length > 0 || isOfOthers(path, directory)) {
    avoided.push(path);
    return false;
  }
  const real = realpathSync(path);
  if (visited.has(real)) return false;
  visited.add(real);
  return true;
}

function hasQuadletFiles(directory: string): boolean {
  return readableUnitFiles(directory).some(isQuadletName);
}

function readableUnitFiles(directory: string): string[] {
  return entriesOf(directory).length > 0 ? unitFilesIn(directory) : [];
}

function unreadWarning(path: string, written: WrittenPaths): Diagnostic {
  const [entry] = written.covering(path);
  const cause = entry ? `a container (${entry.writer})` : "another user";
  const message = `The files in this directory are not read, because ${cause} can write to it.`;
  const hint = "If they are yours, move them to a directory that only you can write to.";
  return fileDiagnostic("warning", path, { code: "unread-file", message, hint });
}

function limitWarning(directory: string): Diagnostic {
  const message = `Only the first ${DIRECTORIES_MAX} subdirectories are searched for units.`;
  const hint = "Move other files out of the folder, or add Tree=no to [X-Folder] in one unit.";
  return fileDiagnostic("warning", directory, { code: "unread-file", message, hint });
}
