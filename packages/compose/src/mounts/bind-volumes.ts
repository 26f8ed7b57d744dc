import { basename } from "node:path";
import { bindVolumePrefix, withoutCheckout } from "@flotilla/internal/compose";
import { labelOf } from "@flotilla/internal/node";
import { relative } from "../local-path.js";
import type { DeployedMount } from "./deployed-mounts.js";
import type { Application } from "./inputs.js";
import { absolute, ancestorsOf, type LocalPath, type Use } from "./local-paths.js";

/**
 * Ends the name of a volume that was created while paths inside it had their own volumes. Those are
 * mounted over it. The first converter kept nested volumes apart, so each of its own may have data.
 */
export const OUTER = ".outer";

/** The number of directories that a project may have been below a path's ancestor. */
const DEPTH_MAX = 16;

/** Names the volumes of local paths, and finds those that a project has already. */
export class BindVolumes {
  readonly #prefix: string;
  readonly #deployed: Application["deployed"];
  /** The known volumes by their name without a checkout, the most recent first. */
  readonly #known = new Map<string, string[]>();
  /** The names that mounted paths have by the present rule. */
  readonly #claimed: ReadonlySet<string>;
  /** The pinned copies by their path, which may have been renamed since it gave them their name. */
  readonly #pinned: ReadonlyMap<string, string>;

  constructor(
    { name, deployed }: Application,
    paths: readonly LocalPath[],
    existing: ReadonlySet<string> | undefined,
    pinned: ReadonlyMap<string, string>,
  ) {
    this.#pinned = pinned;
    this.#prefix = bindVolumePrefix(name);
    this.#deployed = deployed;
    const mounted = [...deployed.values()].flatMap(({ mounts }) => [...mounts.values()]);
    const volumes = mounted.filter(({ kind }) => kind === "volume").map(({ source }) => source);
    for (const volume of new Set([...(existing ?? []), ...volumes])) {
      this.#known.set(withoutCheckout(volume), [volume, ...this.inAllCheckouts(volume)]);
    }
    this.#claimed = new Set(paths.map(({ shown }) => this.nameOf(shown)));
  }

  /** Returns the name of the volume for a path as it is shown. */
  nameOf(shown: string): string {
    const own = this.#pinned.get(shown);
    if (own !== undefined) return own.endsWith(OUTER) ? own.slice(0, -OUTER.length) : own;

    const taken = new Set(this.#pinned.values());
    const usual = this.#prefix + labelOf(shown.replace(/^\.(\/|$)/, ""));
    let name = usual;
    for (let count = 2; taken.has(name) || taken.has(name + OUTER); count++)
      name = `${usual}.${count}`;
    return name;
  }

  /** Lists the known volumes that stand for the same local path as this one, the most recent first. */
  inAllCheckouts(volume: string): readonly string[] {
    return this.#known.get(withoutCheckout(volume)) ?? [];
  }

  /** Returns the mount that a deployed service has in place of this one. */
  deployedAt({ service, mount }: Use): DeployedMount | undefined {
    return this.#deployed.get(service)?.mounts.get(absolute(mount.target));
  }

  /** Tells whether a deployed service has an upload in place of this mount, with the same access. */
  isUploaded(use: Use): boolean {
    const { service, mount } = use;
    if (this.#deployed.get(service)?.legacyFiles.includes(absolute(mount.target))) return true;
    const { kind, readOnly } = this.deployedAt(use) ?? {};
    return kind === "upload" && readOnly === mount.readOnly;
  }

  /** Returns the volume that a path has to itself, if it has one. */
  own(path: LocalPath): string | undefined {
    const { shown, fromProject, source, uses } = path;
    const name = this.nameOf(shown);
    const names = [name, name + OUTER];
    const mounted = new Set(uses.map((use) => this.deployedAt(use)?.source));
    if (!shown.startsWith(".")) {
      // The first converter named every path by the way to it from the project directory.
      const former = formerNames(source)
        .map((one) => [one, this.nameOf(one)] as const)
        .filter(([one, volume]) => one.startsWith("../") || mounted.has(volume))
        .map(([, volume]) => volume);
      const unclaimed = [this.nameOf(fromProject), ...former].filter(
        (one) => !this.#claimed.has(one),
      );
      names.push(...unclaimed);
    }
    return this.#current(names, uses);
  }

  /** Returns the volume with one of these names that is deployed at these mounts, or else a known one. */
  #current(names: readonly string[], uses: readonly Use[]): string | undefined {
    const mounted = new Set(uses.map((use) => this.deployedAt(use)?.source));
    const known = names.flatMap((name) => this.inAllCheckouts(name));
    return known.find((volume) => mounted.has(volume)) ?? known[0];
  }

  /** Returns the volume of a directory above the path, and the path's place in it. */
  enclosing({ shown, uses }: LocalPath): { volume: string; subpath: string } | undefined {
    for (let end = shown.lastIndexOf("/"); end > 0; end = shown.lastIndexOf("/", end - 1)) {
      const above = shown.slice(0, end);
      const name = this.nameOf(above === "~" ? "~/" : above);
      const volume = this.#current([name, name + OUTER], uses);
      const subpath = shown.slice(end + 1);
      if (basename(subpath) === ".." || subpath.startsWith("../")) return undefined;
      if (volume !== undefined && subpath !== "") return { volume, subpath };
    }
    return undefined;
  }
}

/** Returns the relative paths that lead to `source` from some directory. */
function formerNames(source: string): string[] {
  return [...ancestorsOf(source), "/"].flatMap((ancestor) =>
    Array.from({ length: DEPTH_MAX }, (_, up) => "../".repeat(up) + relative(ancestor, source)),
  );
}
