import { dirname, posix } from "node:path";
import { relative, withSlashes } from "../local-path.js";
import type { MountsByService, RequestedMount } from "./inputs.js";
import type { LocalFiles, PathFacts } from "./types.js";

/** One bind mount of one service. */
export interface Use {
  readonly service: string;
  /** Its position among the service's mounts. */
  readonly index: number;
  readonly mount: RequestedMount;
}

/** A local path that services mount. */
export interface LocalPath {
  readonly source: string;
  /** `source` without symbolic links. */
  readonly real: string;
  /** The path relative to the project directory, such as `./data`. */
  readonly fromProject: string;
  /** The form of the path that stays the same wherever the project directory is. */
  readonly shown: string;
  readonly facts: PathFacts | undefined;
  readonly uses: readonly Use[];
  /** The mounted paths that contain this one, nearest first. */
  readonly parents: readonly LocalPath[];
}

/** Groups the bind mounts of services by their absolute source. */
export function usesBySource(services: MountsByService): ReadonlyMap<string, readonly Use[]> {
  const uses = new Map<string, Use[]>();
  for (const [service, { mounts }] of services) {
    for (const [index, mount] of mounts.entries()) {
      if (mount.source === undefined) continue;
      const use = { service, index, mount };
      if (!uses.get(mount.source)?.push(use)) uses.set(mount.source, [use]);
    }
  }
  return uses;
}

/** Inspects local paths and finds out how they are nested. Each comes after those that contain it. */
export async function inspectPaths(
  directory: string,
  files: LocalFiles,
  sources: Iterable<readonly [string, readonly Use[]]>,
): Promise<LocalPath[]> {
  const found: Omit<LocalPath, "parents">[] = [];
  for (const [source, uses] of sources) {
    const fromProject = fromDirectory(directory, source);
    const isRelative = isInside(source, directory) || uses.some(({ mount }) => mount.isRelative);
    const [fromHome] = uses.flatMap(({ mount }) => mount.homePath ?? []);
    const shown = fromHome ?? (isRelative ? fromProject : source);
    const real = withSlashes((await files.resolve?.(source)) ?? source);
    found.push({ source, real, fromProject, shown, facts: await files.inspect(source), uses });
  }
  const byReal = new Map<string, LocalPath>();
  return found
    .sort((a, b) => a.real.length - b.real.length || a.source.localeCompare(b.source))
    .map((one) => {
      const parent = [one.real, ...ancestorsOf(one.real)]
        .map((path) => byReal.get(path))
        .find((path) => path !== undefined);
      const path = { ...one, parents: parent ? [parent, ...parent.parents] : [] };
      if (!byReal.has(one.real)) byReal.set(one.real, path);
      return path;
    });
}

/** Returns a relative path that starts with `./` or `../`. */
export function fromDirectory(directory: string, path: string): string {
  return relative(directory, path).replace(/^(?!\.\.(\/|$))/, "./");
}

/** Returns the directories above an absolute path, nearest first, without the root. */
export function ancestorsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === dirname(parent) ? [] : [parent, ...ancestorsOf(parent)];
}

/** Like `isWithin`, for paths with either kind of slash. Nothing is inside the root. */
export function isInside(path: string, directory: string): boolean {
  return directory !== "/" && `${withSlashes(path)}/`.startsWith(`${withSlashes(directory)}/`);
}

/**
 * Returns the mounts through which containers see `inner` as a part of `outer`. There is none where
 * the service has mounted something else over it.
 */
export function viewsThrough(outer: LocalPath, inner: LocalPath, services: MountsByService): Use[] {
  return outer.uses.flatMap((use) => {
    const base = absolute(use.mount.target);
    const target = posix.join(base, relative(outer.real, inner.real));
    const isHidden = services.get(use.service)?.mounts.some((other) => {
      const at = absolute(other.target);
      return at !== base && isInside(at, base) && isInside(target, at);
    });
    return isHidden ? [] : { ...use, mount: { ...use.mount, target } };
  });
}

/** Returns a mount's target in normal form. */
export function absolute(target: string): string {
  return posix.resolve("/", target);
}
