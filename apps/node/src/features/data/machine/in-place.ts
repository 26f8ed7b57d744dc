import { chmod, chown, lstat, mkdir, rename, rm, rmdir, stat, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";
import { diskUsage, FILE_ENTRY, freeBytes } from "../../volumes/index.js";
import { isWithin } from "../places.js";
import { namesIn } from "./file-names.js";
import { copyFiles, erase, eraseAll, move, moveAll, syncAll, tryMove, typeOf } from "./files.js";
import { EARLIER, STAGED, UNFINISHED } from "./marks.js";
import { mountsWithin } from "./mounts.js";
import { hasSameContent, overwriteFile, requireRoomToOverwrite } from "./single-file.js";

/** The mount point of an ext4 file system keeps its own. */
const LOST_AND_FOUND = "lost+found";
/** The suffix of the staged directory once the earlier files are out of the way. */
const MOVING = ".moving";
/** The suffix of the directory in which a single file is prepared. */
const DRAFT = ".draft";

/** The files that replace others. */
export interface Source {
  /** It is a single file, which `fill` names `FILE_ENTRY`. */
  readonly isFile: boolean;
  /** Writes the files into an empty directory, and gives that its attributes. */
  fill(directory: string): Promise<void>;
}

/** The place of a replacement. */
export interface InPlaceOptions {
  /** A real path. It may be missing. */
  readonly path: string;
  /** The fate of the files that are there now. */
  readonly earlier: "keep" | "delete";
  /** Real paths that stay as they are if they lie inside `path`. */
  readonly spared?: readonly string[];
  /** The only real paths that are replaced, at or inside `path`. The innermost of these and `spared` decides. */
  readonly only?: readonly string[] | undefined;
}

/**
 * Replaces the files of a directory, or a single file. The directory itself stays, because it may be a
 * mount point or a user's working directory. So do the mount points inside it. A single file keeps its
 * inode, so that whatever has it open, mounted or linked sees the new content.
 *
 * `stage` changes nothing that units use, and `drop` undoes it. No unit may use the path during `install`.
 * Both `install` and `drop` can be repeated after a crash at any point, by another instance.
 */
export class InPlace {
  readonly #options: InPlaceOptions;
  readonly #id: string;
  readonly #signal: AbortSignal;

  constructor(options: InPlaceOptions, id: string, signal: AbortSignal) {
    this.#options = options;
    this.#id = id;
    this.#signal = signal;
  }

  /** Prepares the new files near the path, and syncs them. Throws if they could not be installed. */
  async stage(source: Source): Promise<void> {
    const staged = await this.#chooseStage(source);
    const directory = source.isFile ? staged + DRAFT : staged;
    await makeDirectories(dirname(staged));
    await mkdir(directory, { mode: 0o700 });
    await source.fill(directory);
    if (source.isFile) {
      await rename(join(directory, FILE_ENTRY), staged);
      await erase(directory, this.#signal);
      const { path, earlier } = this.#options;
      if (await isRegularFile(path)) await requireRoomToOverwrite(staged, path, earlier === "keep");
    } else if ((await typeOf(this.#options.path)) === "directory") {
      await this.#movable(this.#options.path, await this.#fixed());
      await this.#requireRoom(staged);
    }
    await syncAll(dirname(staged), this.#signal);
  }

  /** Deletes the staged files, if there are any. */
  async drop(): Promise<void> {
    for (const staged of await this.#stages()) {
      for (const path of [staged, staged + DRAFT]) {
        if ((await typeOf(path)) === "missing") continue;
        await erase(path, this.#signal);
        await syncAll(dirname(path), this.#signal);
      }
    }
  }

  /** Puts the staged files in place, and syncs them. Returns the paths that keep the earlier ones. */
  async install(): Promise<string[]> {
    const { path } = this.#options;
    for (const staged of await this.#stages()) {
      const type = await typeOf(staged);
      if (type === "directory" && (await typeOf(path)) === "directory") {
        await this.#emptyDirectory(staged);
      } else if ((await isRegularFile(staged)) && (await isRegularFile(path))) {
        await this.#overwrite(staged);
      } else if (type !== "missing") {
        await this.#swap(staged);
      }
      if ((await typeOf(staged + MOVING)) !== "missing") await this.#finish(staged + MOVING);
    }
    return this.#options.earlier === "keep" ? this.#keptPaths() : [];
  }

  /**
   * Keeps a single file before `install`, even if the new one equals it. Returns the path of that copy, or
   * undefined if this replacement keeps no single file.
   */
  async keepFile(): Promise<string | undefined> {
    const { path, earlier } = this.#options;
    const isOverwritten =
      (await isRegularFile(path)) && (await isRegularFile(this.#beside(STAGED)));
    if (earlier !== "keep" || !isOverwritten) return undefined;

    const kept = this.#beside(EARLIER);
    if ((await typeOf(kept)) === "missing") {
      await copyFiles(path, kept + DRAFT, this.#signal);
      await syncAll(dirname(path), this.#signal);
      await rename(kept + DRAFT, kept);
      await syncAll(dirname(path), this.#signal);
    }
    return kept;
  }

  /** Marks the directory as unfinished, empties it, and records that in the staged directory's name. */
  async #emptyDirectory(staged: string): Promise<void> {
    await writeFile(join(this.#options.path, UNFINISHED), "");
    await this.#sync();
    await this.#clear(staged);
    await this.#sync();
    await rename(staged, staged + MOVING);
    await this.#sync();
  }

  /** Returns the directory, and those that are mounted inside it. */
  async #roots(): Promise<string[]> {
    const { path, spared = [] } = this.#options;
    const roots: string[] = [];
    for (const root of new Set([path, ...(await mountsWithin(path))])) {
      const isSpared =
        root !== path &&
        spared.some((outer) => outer !== path && isWithin(root, outer) && isWithin(outer, path));
      if (!isSpared && (await typeOf(root)) === "directory") roots.push(root);
    }
    return roots;
  }

  /** Returns the paths inside the directory that cannot be renamed with it. */
  async #fixed(): Promise<string[]> {
    const { path, spared = [] } = this.#options;
    const all = [...(await mountsWithin(path)), ...spared];
    return all.filter((inner) => inner !== path && isWithin(inner, path));
  }

  /** Tells whether the files at a path stay, apart from those at a path of `only` inside it. */
  #stays(inner: string): boolean {
    const { path, spared = [], only = [path] } = this.#options;
    const depthIn = (marks: readonly string[]): number =>
      Math.max(0, ...marks.filter((mark) => isWithin(inner, mark)).map(({ length }) => length));
    const inside = spared.filter((other) => other !== path && isWithin(other, path));
    return depthIn(inside) >= depthIn(only);
  }

  /** Tells whether a directory has a path of `only` somewhere in it. */
  #leadsToReplaced(directory: string): boolean {
    return (
      this.#options.only?.some(
        (replaced) => replaced !== directory && isWithin(replaced, directory),
      ) ?? false
    );
  }

  #beside(mark: string): string {
    return this.#options.path + mark + this.#id;
  }

  /** Returns every place that staged files can have. */
  async #stages(): Promise<string[]> {
    const inside = (await this.#roots()).map((root) => join(root, STAGED + this.#id));
    return [this.#beside(STAGED), ...inside];
  }

  /** Chooses where to stage. The units of a restore still run, so its files wait outside if they can. */
  async #chooseStage({ isFile }: Source): Promise<string> {
    const { path, earlier } = this.#options;
    const hasMounts = (await mountsWithin(path)).length > 0;
    const isDirectory = (await typeOf(path)) === "directory";
    if (isFile && isDirectory && (hasMounts || (await this.#fixed()).length > 0)) {
      throw new NodeError("failed", `the new data is a file, but ${path} cannot be renamed`);
    }
    if (isFile || !isDirectory || (earlier === "keep" && !hasMounts)) return this.#beside(STAGED);
    let roomiest = { root: path, bytes: -1 };
    for (const root of await this.#roots()) {
      const bytes = await freeBytes(root);
      if (bytes > roomiest.bytes) roomiest = { root, bytes };
    }
    return join(roomiest.root, STAGED + this.#id);
  }

  /** Throws unless each inner mount has room for its files. `install` copies them there, and must not fail. */
  async #requireRoom(staged: string): Promise<void> {
    const { path } = this.#options;
    const roots = await this.#roots();
    if (roots.length === 1) return;
    const sizes = new Map<string, number>();
    // The innermost come first, so that their files are not counted for the mounts around them.
    for (const root of roots.sort((a, b) => b.length - a.length)) {
      const share = join(staged, relative(path, root));
      const all = (await typeOf(share)) === "missing" ? 0 : await diskUsage(share, this.#signal);
      const inner = [...sizes].filter(([other]) => isWithin(other, root));
      const needed = inner.reduce((left, [, bytes]) => left - bytes, all);
      sizes.set(root, needed);
      const free = await freeBytes(root);
      if (root === dirname(staged) || needed <= free) continue;
      const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
      throw new NodeError(
        "failed",
        `it needs ${mib(needed)} at ${root}, but ${mib(free)} are free`,
        {
          hint: "free some space; the present data is kept, so both must fit",
        },
      );
    }
  }

  /** Returns the earlier entries that can be renamed, by their directories. */
  async #movable(directory: string, fixed: readonly string[]): Promise<Map<string, string[]>> {
    const { earlier } = this.#options;
    const own: string[] = [];
    const found = new Map<string, string[]>();
    for (const name of await namesIn(directory)) {
      const path = join(directory, name);
      const isOurs = name === STAGED + this.#id || name === UNFINISHED;
      // The second kind is from an inner path of the same restore.
      const isKept =
        earlier === "keep" && (name.startsWith(EARLIER) || name.endsWith(EARLIER + this.#id));
      const isOnTheWay = this.#leadsToReplaced(path);
      if (isOurs || isKept || name === LOST_AND_FOUND || (this.#stays(path) && !isOnTheWay))
        continue;
      if (!isOnTheWay && !fixed.some((inner) => isWithin(inner, path))) {
        own.push(name);
      } else if ((await typeOf(path)) === "directory") {
        for (const [inner, names] of await this.#movable(path, fixed)) found.set(inner, names);
      } else {
        throw fixed.includes(path)
          ? new NodeError("failed", `a file is mounted at ${path}`, { hint: "unmount it first" })
          : new NodeError("failed", `${path} is not a directory`, { hint: "move it away first" });
      }
    }
    return own.length > 0 ? found.set(directory, own) : found;
  }

  /** Takes the earlier files out of the directory. */
  async #clear(staged: string): Promise<void> {
    const { path, earlier } = this.#options;
    for (const [directory, names] of await this.#movable(path, await this.#fixed())) {
      const paths = names.map((name) => join(directory, name));
      if (earlier === "delete") {
        await eraseAll(paths, this.#signal);
        continue;
      }
      const isBeside = directory === path && staged === this.#beside(STAGED);
      const kept = isBeside ? this.#beside(EARLIER) : join(directory, EARLIER + this.#id);
      await makeDirectories(kept, 0o700);
      if (isBeside) await copyOwnerAndMode(path, kept);
      await moveAll(paths, kept, this.#signal);
    }
  }

  /** Moves the new files into the emptied directory. */
  async #finish(moving: string): Promise<void> {
    const { path } = this.#options;
    await this.#moveIn(moving, path, await this.#fixed());
    await this.#sync();
    await rm(join(path, UNFINISHED), { force: true });
    // The staged directory is empty now, so this copies only its owner, mode and attributes.
    if (!this.#stays(path)) await copyFiles(moving, path, this.#signal);
    await this.#sync();
    await rmdir(moving);
    await this.#sync();
  }

  /** Moves the entries of `from` into `to`. It descends into the directories that must stay. */
  async #moveIn(from: string, to: string, fixed: readonly string[]): Promise<void> {
    const signal = this.#signal;
    const trash = `${STAGED}${this.#id}.copied`;
    await erase(join(from, trash), signal);
    for (const name of await namesIn(from)) {
      const [source, target] = [join(from, name), join(to, name)];
      const exists = (await typeOf(target)) !== "missing";
      const isOnTheWay = this.#leadsToReplaced(target);
      const isFixed = exists && (isOnTheWay || fixed.some((inner) => isWithin(inner, target)));
      const isUnwanted =
        (name === LOST_AND_FOUND && exists) || (this.#stays(target) && !isOnTheWay);
      if (isUnwanted || (isFixed && (await typeOf(source)) === "file")) {
        await erase(source, signal);
      } else if (isFixed) {
        await this.#moveIn(source, target, fixed);
        if (!this.#stays(target)) await copyFiles(source, target, signal);
        await rmdir(source);
      } else if (!(await tryMove(source, target))) {
        // A directory may already have the share that one disk of a pool could rename.
        if ((await typeOf(target)) === "file") await erase(target, signal);
        await copyFiles(source, target, signal);
        await syncAll(to, signal);
        // A source that was half deleted would replace the whole copy after a crash.
        await move(source, join(from, trash));
        await erase(join(from, trash), signal);
      }
    }
  }

  /** Writes the staged file into the present one. It is deleted last, so a crash only repeats the write. */
  async #overwrite(staged: string): Promise<void> {
    const { path, earlier } = this.#options;
    const signal = this.#signal;
    if (earlier === "keep" && !(await hasSameContent(staged, path))) await this.keepFile();

    await overwriteFile(staged, path, signal);
    await erase(staged, signal);
    await syncAll(dirname(path), signal);
  }

  /** Renames the staged files to a path that is missing, or is of another type. */
  async #swap(staged: string): Promise<void> {
    const { path, earlier } = this.#options;
    const kept = this.#beside(EARLIER);

    // The mount of a missing file creates an empty directory, which is not worth keeping.
    const isDirectory = (await typeOf(path)) === "directory";
    if (isDirectory && (await namesIn(path)).length === 0) await rmdir(path);

    const isUnkept = (await typeOf(path)) !== "missing" && (await typeOf(kept)) === "missing";
    if (earlier === "keep" && isUnkept) {
      await rename(path, kept);
      await syncAll(dirname(path), this.#signal);
    }
    await rename(staged, path);
    await syncAll(dirname(path), this.#signal);
  }

  /** Lists the paths that keep earlier files. Each mount has its own, because a rename cannot leave it. */
  async #keptPaths(): Promise<string[]> {
    const { path, only = [] } = this.#options;
    const directories = new Set([path]);
    for (const fixed of [...(await this.#fixed()), ...only]) {
      for (let inner = fixed; inner !== path; inner = dirname(inner)) directories.add(inner);
    }
    const inside = [...directories].map((directory) => join(directory, EARLIER + this.#id));
    const kept: string[] = [];
    for (const candidate of [this.#beside(EARLIER), ...inside]) {
      if ((await typeOf(candidate)) !== "missing") kept.push(candidate);
    }
    return kept;
  }

  async #sync(): Promise<void> {
    for (const root of await this.#roots()) await syncAll(root, this.#signal);
  }
}

async function copyOwnerAndMode(from: string, to: string): Promise<void> {
  const { uid, gid, mode } = await stat(from);
  // Only root may give files away.
  await chown(to, uid, gid).catch(() => undefined);
  await chmod(to, mode);
}

async function isRegularFile(path: string): Promise<boolean> {
  return (await typeOf(path)) === "file" && (await lstat(path)).isFile();
}
