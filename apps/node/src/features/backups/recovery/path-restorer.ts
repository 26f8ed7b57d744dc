import { access, constants } from "node:fs/promises";
import { dirname, isAbsolute } from "node:path";
import { isWithin } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { below, InPlace, resolvePath, type Source } from "../../data/index.js";
import type { Item } from "../items.js";
import { isEmpty, isMissing } from "../machine/host-paths.js";
import type { Snapshot } from "../restic/snapshots.js";
import type { RecoveryOptions } from "./options.js";
import type { Progress } from "./progress.js";

/** A path that this recovery has filled or adopted. All paths are real ones. */
interface RestoredPath {
  readonly path: string;
  /** The old machine that it was on. */
  readonly machine: string;
  /** The paths inside it that were left to other items. */
  readonly spared: readonly string[];
}

/** Puts the paths of the old machines back on the new one. Outer paths must precede those inside them. */
export class PathRestorer {
  readonly #progress: Progress;
  readonly #workers: ReadonlySet<string>;
  readonly #options: RecoveryOptions;
  readonly #restored: RestoredPath[] = [];

  /** `workers` has the IDs of the old cluster's workers. */
  constructor(progress: Progress, workers: ReadonlySet<string>, options: RecoveryOptions) {
    this.#progress = progress;
    this.#workers = workers;
    this.#options = options;
  }

  /** Returns why an item must not return to its path, if there is a reason. */
  async findObstacle(item: Item, given: string, snapshot: Snapshot): Promise<string | undefined> {
    if (this.#isWorkersChoice(item)) return "only a worker has recorded that path";

    const path = await resolvePath(given).catch(() => undefined);
    if (path === undefined || !(await canWrite(path))) return "this machine cannot write there";
    if (this.#progress.hasBegun(snapshot.id, "path")) return undefined;

    const isFree = (await isMissing(path)) || (await isEmpty(path));
    if (this.#isTaken(item, path, isFree)) return "the data of another machine was restored there";
    if (isFree || (await this.#isRestored(path))) return undefined;

    // Other files at a project's local path are usually a fresh checkout. Those at another host path may be
    // this machine's own, and during a trial the original may be using either on a file server.
    return isLocalPath(item) && !this.#options.isTrial ? undefined : "this machine has files there";
  }

  /** Tells whether the files at a real path can be an item's own, and not the work of this recovery. */
  async mayAdopt(item: Item, path: string, snapshot: Snapshot | undefined): Promise<boolean> {
    const isFree = (await isMissing(path)) || (await isEmpty(path));
    if (this.#isWorkersChoice(item) || this.#isTaken(item, path, isFree)) return false;
    if (snapshot === undefined) return true;
    return !this.#progress.hasBegun(snapshot.id, "path") && !(await this.#isRestored(path));
  }

  /** Reserves a path whose files stay for an item. The data inside it is still restored or adopted by itself. */
  async adopt({ machine }: Item, given: string): Promise<void> {
    const path = await resolvePath(given);
    this.#restored.push({ path, machine, spared: [path] });
  }

  /**
   * Puts an item's files at its path, and leaves its `excluded` paths as they are. Returns the paths that
   * keep the files which were there.
   */
  async restore(item: Item, given: string, id: string, source: Source): Promise<string[]> {
    const path = await resolvePath(given);
    if (await this.#isRestored(path)) return [];

    const spared = await this.#sparedPaths(item, path);
    const place = new InPlace({ path, spared }, id, new AbortController().signal);
    // Staging again after the installation has begun would mix restored files with the kept ones.
    if (!this.#progress.isStaged(id)) {
      await place.drop();
      await place.stage(source);
      this.#progress.markStaged(id);
    }
    const kept = await place.install();
    if (await isMissing(path)) {
      throw new NodeError("failed", `${path} was deleted after an earlier attempt restored it`, {
        hint: `delete ${this.#progress.file}`,
      });
    }

    this.#restored.push({ path, machine: item.machine, spared });
    return kept;
  }

  /** A machine reports the paths of its volumes itself. A worker must not choose where a manager writes. */
  #isWorkersChoice({ type, machine, isPathDeclared }: Item): boolean {
    return type === "volume" && this.#workers.has(machine) && !isPathDeclared;
  }

  /** Tells whether the data of another old machine is in the way at a real path. */
  #isTaken({ machine }: Item, path: string, isFree: boolean): boolean {
    return this.#restored
      .filter((other) => other.machine !== machine)
      .some((rival) => isWithin(rival.path, path) || (!isFree && isWithin(path, rival.path)));
  }

  /** Tells whether a path has come back with other data at or around it. */
  async #isRestored(path: string): Promise<boolean> {
    const isCovered = this.#restored.some(
      (outer) => isWithin(path, outer.path) && !outer.spared.some((inner) => isWithin(path, inner)),
    );
    return isCovered && !(await isMissing(path)) && !(await isEmpty(path));
  }

  /** Lists the paths inside an item that stay as they are: other items, and this command's own files. */
  async #sparedPaths({ excluded = [] }: Item, path: string): Promise<string[]> {
    const { dataDirectory, repository } = this.#options;
    const own = [dataDirectory, repository.location].filter(isAbsolute);
    const resolved = await Promise.all(own.map(resolvePath));
    const inner = excluded.map((subpath) => below(path, subpath));
    return [...resolved, ...inner].filter((other) => other !== path && isWithin(other, path));
  }
}

/** Tells whether an item with a host path is a project's local path, and not an absolute bind mount. */
export function isLocalPath({ type, isOverride }: Item): boolean {
  return type === "volume" || isOverride === true;
}

/** Tells whether a path can be written, or created if it is missing. */
async function canWrite(path: string): Promise<boolean> {
  if (await isMissing(path)) return canWrite(dirname(path));
  return access(path, constants.W_OK).then(
    () => true,
    () => false,
  );
}
