import { lstat, readlink, rename, symlink } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { makeDirectory } from "../make-directory.js";
import type { MountRule } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { CleanupPath } from "./cleanup-paths.js";
import { chownFolder, type Owner, openFolder, PRIVATE } from "./folders.js";

/** The kinds of directories that systemd.exec(5) makes for a service, and where. */
const KINDS = [
  { key: "RuntimeDirectory", root: "/run", variable: "RUNTIME_DIRECTORY", owned: true },
  { key: "StateDirectory", root: "/var/lib", variable: "STATE_DIRECTORY", owned: true },
  { key: "CacheDirectory", root: "/var/cache", variable: "CACHE_DIRECTORY", owned: true },
  { key: "LogsDirectory", root: "/var/log", variable: "LOGS_DIRECTORY", owned: true },
  {
    key: "ConfigurationDirectory",
    root: "/etc",
    variable: "CONFIGURATION_DIRECTORY",
    owned: false,
  },
] as const;

const NO = /^(no|false|off|n|f|0)$/i;

type Kind = (typeof KINDS)[number];

/** Variables that tell a service where its directories are. */
export function directoryVariables(settings: UnitSettings): Record<string, string> {
  const entries = KINDS.map((kind): [string, string] => [
    kind.variable,
    pathsOf(kind, settings).join(":"),
  ]);
  return Object.fromEntries(entries.filter(([, paths]) => paths !== ""));
}

/** Returns the real paths of the service's directories, which stay writable in any sandbox. */
export function directoryPaths(settings: UnitSettings): readonly string[] {
  return KINDS.flatMap((kind) => {
    const own = isPrivate(kind, settings) ? (path: string) => hidden(kind, path) : String;
    return pathsOf(kind, settings).map(own);
  });
}

/** Returns the rules that mount the directories into a container, at their usual paths. */
export function boundDirectories(settings: UnitSettings): readonly MountRule[] {
  return KINDS.flatMap((kind) => {
    const own = isPrivate(kind, settings) ? (path: string) => hidden(kind, path) : String;
    const places = pathsOf(kind, settings).map((path) => ({ path, link: path }));
    return [...places, ...linksOf(kind, settings)].map(
      ({ path, link }): MountRule => ({ kind: "bind", source: own(path), path: link }),
    );
  });
}

/** Returns the root-only parents of dynamic users' directories. A service sees only its own. */
export function privateRoots(settings: UnitSettings): readonly string[] {
  return KINDS.filter(
    (kind) => isPrivate(kind, settings) && pathsOf(kind, settings).length > 0,
  ).map(({ root }) => join(root, PRIVATE));
}

/**
 * Creates the directories with their modes, and sets their owner if given. Configuration
 * directories stay owned by root.
 */
export async function makeUnitDirectories(
  settings: UnitSettings,
  owner: Owner | undefined,
): Promise<void> {
  for (const kind of KINDS) {
    const mode = settings.number("Service", `${kind.key}Mode`, 0o755, 8);
    for (const path of pathsOf(kind, settings)) {
      try {
        const place = isPrivate(kind, settings) ? await hide(kind, path) : path;
        // The parents must be searchable by the directory's users.
        await makeDirectory(dirname(place), 0o755);
        const isNew = (await makeDirectories(place, mode)) !== undefined;
        // As in systemd, an existing configuration directory is left to the administrator.
        if (kind.owned || isNew) await settle(place, mode, kind.owned ? owner : undefined);
      } catch (error) {
        throw failure(kind, path, error);
      }
    }
    for (const { path, link } of linksOf(kind, settings)) {
      await makeLink(path, link).catch((error) => {
        throw failure(kind, link, error);
      });
    }
  }
}

function failure({ key }: Kind, path: string, cause: unknown): Error {
  return new Error(`Failed to set up ${key}= ${path}: ${(cause as Error).message}`, { cause });
}

/** Creates a symlink. Never replaces an existing one that points elsewhere. */
async function makeLink(path: string, link: string): Promise<void> {
  const target = relative(dirname(link), path);
  await makeDirectory(dirname(link), 0o755);
  await symlink(target, link).catch(async (error) => {
    if ((await readlink(link).catch(() => "")) !== target) throw error;
  });
}

/** Returns the runtime directories to remove on stop (RuntimeDirectoryPreserve=). */
export function runtimeCleanupPaths(
  settings: UnitSettings,
  restarts: boolean,
): readonly CleanupPath[] {
  const preserve = settings.last("Service", "RuntimeDirectoryPreserve") ?? "no";
  const kept = preserve === "restart" ? restarts : !NO.test(preserve);
  if (kept) return [];
  const [runtime] = KINDS;
  const { root } = runtime;
  const hides = isPrivate(runtime, settings);
  const directories = pathsOf(runtime, settings).flatMap((path) => [
    ...(hides ? [{ root: join(root, PRIVATE), path: hidden(runtime, path) }] : []),
    { root, path },
  ]);
  const links = linksOf(runtime, settings).map(({ link }) => ({ root, path: link, isLink: true }));
  return [...directories, ...links];
}

/**
 * A dynamic UID may be reused, so its files go under a root-only directory, behind a symlink. The
 * runtime directory needs this only if it is preserved.
 */
function isPrivate({ key }: Kind, settings: UnitSettings): boolean {
  if (!settings.flag("Service", "DynamicUser") || key === "ConfigurationDirectory") return false;
  const preserve = settings.last("Service", "RuntimeDirectoryPreserve") ?? "no";
  return key !== "RuntimeDirectory" || !NO.test(preserve);
}

function hidden({ root }: Kind, path: string): string {
  return join(root, PRIVATE, relative(root, path));
}

async function hide(kind: Kind, path: string): Promise<string> {
  const place = hidden(kind, path);
  await makeDirectories(join(kind.root, PRIVATE), 0o700);
  await makeDirectory(dirname(place), 0o755);
  await makeDirectory(dirname(path), 0o755);
  const found = await lstat(path).catch(() => undefined);
  // Migrate the data from a time when the service had a static user.
  if (found?.isDirectory()) await rename(path, place);
  if (!found?.isSymbolicLink()) await symlink(relative(dirname(path), place), path);
  return place;
}

/**
 * Sets a directory's mode and, if its owner differs, changes the owner recursively. A symlink is
 * left alone: the administrator created it and manages its target.
 */
async function settle(path: string, mode: number, owner: Owner | undefined): Promise<void> {
  const folder = await openFolder(path);
  if (!folder) return;
  try {
    const found = await folder.stat();
    if ((found.mode & 0o7777) !== mode) await folder.chmod(mode);
    if (!owner || (found.uid === owner.uid && found.gid === owner.gid)) return;
    await chownFolder(folder, owner);
  } finally {
    await folder.close();
  }
}

function pathsOf(kind: Kind, settings: UnitSettings): readonly string[] {
  return [...new Set(namesOf(kind, settings).map(([name = ""]) => join(kind.root, name)))];
}

/** Returns the target and symlink paths of the `name:link` entries. */
function linksOf(
  kind: Kind,
  settings: UnitSettings,
): readonly { readonly path: string; readonly link: string }[] {
  return namesOf(kind, settings).flatMap(([name = "", link]) =>
    link === undefined ? [] : [{ path: join(kind.root, name), link: join(kind.root, link) }],
  );
}

/** Returns the parsed entries, which exclude those that the parser warned about. */
function namesOf({ key }: Kind, settings: UnitSettings): readonly (readonly string[])[] {
  return settings
    .typed<readonly string[]>("Service", [key])
    .flat()
    .map((word) => word.split(":"))
    .filter(([name]) => name !== "" && name !== ".");
}
