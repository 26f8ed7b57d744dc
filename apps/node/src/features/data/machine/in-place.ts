import {
  access,
  chmod,
  chown,
  constants,
  lstat,
  mkdir,
  rename,
  rm,
  rmdir,
  stat,
  writeFile,
} from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { isWithin } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";
import { diskUsage, FILE_ENTRY, freeBytes, ifMissing } from "../../volumes/index.js";
import { namesIn, systemPath } from "./file-names.js";
import { copyFiles, erase, isSameFile, move, moveIfFree, syncAll, typeOf } from "./files.js";
import { dropSpare, freeName, type Keep, keepBelow, moveOut, takenNames } from "./kept-files.js";
import { DRAFT, EARLIER, STAGED, UNFINISHED } from "./marks.js";
import { mountsWithin } from "./mounts.js";
import { keepCopy, requireRoomToOverwrite, tryOverwrite } from "./single-file.js";

/** The mount point of an ext4 file system keeps its own. */
const LOST_AND_FOUND = "lost+found";
/** The suffix of the staged directory once the earlier files are out of the way. */
const MOVING = ".moving";
/** How often a name is cleared that another program keeps taking. The installation is then repeated later. */
const CLEARINGS_MAX = 20;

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
  /** Real paths that stay as they are if they lie inside `path`. */
  readonly spared?: readonly string[];
  /** The only real paths that are replaced, at or inside `path`. The innermost of these and `spared` decides. */
  readonly only?: readonly string[] | undefined;
}

/**
 * Replaces the files of a directory, or a single file. The directory itself stays, because it may be a
 * mount point or a user's working directory. So do the mount points inside it. A single file keeps its
 * inode, so that whatever reads, mounts or links it sees the new content, unless a program is writing to it.
 *
 * Other programs may add, change and rename files at any moment. So the files at the path are only ever
 * moved, and a new file never replaces one that has taken its name. Only staged files are erased.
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
      const { path } = this.#options;
      if (await isRegularFile(path)) await requireRoomToOverwrite(staged, path);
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
    return this.#keptPaths();
  }

  /**
   * After `install`, deletes the earlier files that a synced copy of the path provably has too. That copy is
   * a directory, as for {@link Source.fill}. Returns the paths that keep the others.
   */
  async dropSpare(copy: string): Promise<string[]> {
    const { path } = this.#options;
    for (const kept of await this.#keptPaths()) {
      if (kept === this.#beside(EARLIER)) {
        const isFile = (await typeOf(kept)) === "file";
        await dropSpare(kept, isFile ? join(copy, FILE_ENTRY) : copy, this.#signal);
      } else if (basename(kept) === EARLIER + this.#id) {
        await dropSpare(kept, join(copy, relative(path, dirname(kept))), this.#signal);
      }
    }
    return this.#keptPaths();
  }

  /**
   * Keeps a single file before `install`, even if the new one equals it. Returns the path of that copy, or
   * undefined if this replacement keeps no single file.
   */
  async keepFile(): Promise<string | undefined> {
    const { path } = this.#options;
    const isOverwritten =
      (await isRegularFile(path)) && (await isRegularFile(this.#beside(STAGED)));
    if (!isOverwritten) return undefined;

    const kept = this.#beside(EARLIER);
    if ((await typeOf(kept)) === "missing") await keepCopy(path, kept, this.#signal);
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

  /** Chooses where to stage. Units and other programs still use the path, so the files wait outside if they can. */
  async #chooseStage({ isFile }: Source): Promise<string> {
    const { path } = this.#options;
    const hasMounts = (await mountsWithin(path)).length > 0;
    const isDirectory = (await typeOf(path)) === "directory";
    if (isFile && isDirectory && (hasMounts || (await this.#fixed()).length > 0)) {
      throw new NodeError("failed", `the new data is a file, but ${path} cannot be renamed`);
    }
    if (isFile || !isDirectory) return this.#beside(STAGED);
    if (!hasMounts && (await canRenameToParent(path))) return this.#beside(STAGED);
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
    const own: string[] = [];
    const found = new Map<string, string[]>();
    for (const name of await namesIn(directory)) {
      const path = join(directory, name);
      const isOurs = name === STAGED + this.#id || name === UNFINISHED;
      // The second kind is from an inner path of the same restore.
      const isKept = name.startsWith(EARLIER) || name.includes(EARLIER + this.#id);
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
    for (const [directory, names] of await this.#movable(this.#options.path, await this.#fixed())) {
      const paths = names.map((name) => join(directory, name));
      await moveOut(paths, await this.#openKeep(directory, staged), this.#signal);
    }
  }

  /** Creates the place for the entries that leave a directory. */
  async #openKeep(directory: string, staged: string): Promise<Keep> {
    const { path } = this.#options;
    const inside = join(directory, EARLIER + this.#id);
    const isBeside = directory === path && !isWithin(staged, path);
    const kept = isBeside ? this.#beside(EARLIER) : inside;
    await makeDirectories(kept, 0o700);
    if (isBeside) await copyOwnerAndMode(path, kept);
    return { directory: kept, busyPrefix: `${inside}.` };
  }

  /** Moves the new files into the emptied directory. */
  async #finish(moving: string): Promise<void> {
    const { path } = this.#options;
    await this.#moveIn(moving, path, await this.#fixed(), () => this.#openKeep(path, moving));
    await this.#sync();
    await rm(join(path, UNFINISHED), { force: true });
    // The staged directory is empty now, so this copies only its owner, mode and attributes.
    if (!this.#stays(path)) await copyFiles(moving, path, this.#signal);
    await this.#sync();
    await rmdir(moving);
    await this.#sync();
  }

  /**
   * Moves the entries of `from` into `to`. It descends into the directories that are there: those that must
   * stay, and those that have appeared since `to` was emptied. Any other entry in the way goes to `openKeep`.
   */
  async #moveIn(
    from: string,
    to: string,
    fixed: readonly string[],
    openKeep: () => Promise<Keep>,
  ): Promise<void> {
    const signal = this.#signal;
    const trash = join(from, `${STAGED}${this.#id}.copied`);
    const draft = join(to, STAGED + this.#id + DRAFT);
    for (const leftover of [trash, draft]) {
      if ((await typeOf(leftover)) !== "missing") await erase(leftover, signal);
    }
    for (const name of await namesIn(from)) {
      const [source, target] = [join(from, name), join(to, name)];
      const exists = (await typeOf(target)) !== "missing";
      const isOnTheWay = this.#leadsToReplaced(target);
      const isFixed = exists && (isOnTheWay || fixed.some((inner) => isWithin(inner, target)));
      const isNoData = name === LOST_AND_FOUND || name.startsWith(EARLIER);
      const isUnwanted = (isNoData && exists) || (this.#stays(target) && !isOnTheWay);
      if (isUnwanted || (isFixed && (await typeOf(source)) === "file")) {
        await erase(source, signal);
        continue;
      }

      const openInnerKeep = isFixed
        ? () => this.#openKeep(target, from)
        : async () => keepBelow(await openKeep(), name);
      const merge = async (directory: string): Promise<void> => {
        await this.#moveIn(directory, target, fixed, openInnerKeep);
        if (!this.#stays(target)) await copyFiles(directory, target, signal);
        await rmdir(systemPath(directory));
      };
      const clear = async (): Promise<void> => moveOut([target], await openKeep(), signal);
      if (await place(source, target, { clear, merge })) continue;

      // The copy is made under another name, because cp would write into a file that has taken this one.
      await copyFiles(source, draft, signal);
      await this.#sync();
      if (!(await place(draft, target, { clear, merge }))) throw cannotRename(draft, target);
      await this.#sync();
      // A source that was half deleted would replace the whole copy after a crash.
      await move(source, trash);
      await erase(trash, signal);
    }
  }

  /** Writes the staged file into the present one. It is deleted last, so a crash only repeats the write. */
  async #overwrite(staged: string): Promise<void> {
    const { path } = this.#options;
    const signal = this.#signal;
    // A crash may have interrupted the swap.
    const isWritten =
      !(await isSameFile(staged, path)) &&
      (await tryOverwrite(staged, path, this.#beside(EARLIER), signal));
    if (!isWritten) return this.#swap(staged);

    await erase(staged, signal);
    await syncAll(dirname(path), signal);
  }

  /** Renames the staged files to a path that is missing, is of another type, or is being written. */
  async #swap(staged: string): Promise<void> {
    const { path } = this.#options;
    const clear = async (): Promise<void> => {
      // The mount of a missing file creates an empty directory, which is not worth keeping.
      await rmdir(path).catch(() => undefined);
      await move(path, await freeName(this.#beside(EARLIER))).catch(ifMissing(undefined));
    };
    if (!(await place(staged, path, { clear }))) throw cannotRename(staged, path);
    await syncAll(dirname(path), this.#signal);
  }

  /** Lists the paths that keep earlier files. Each mount has its own, because a rename cannot leave it. */
  async #keptPaths(): Promise<string[]> {
    const { path, only = [] } = this.#options;
    const directories = new Set([path]);
    for (const fixed of [...(await this.#fixed()), ...only]) {
      for (let inner = fixed; inner !== path; inner = dirname(inner)) directories.add(inner);
    }
    const kept = await takenNames(this.#beside(EARLIER));
    for (const directory of directories) {
      const names = await namesIn(directory);
      const own = names.filter((name) => name.startsWith(EARLIER + this.#id));
      kept.push(...own.map((name) => join(directory, name)));
    }
    return kept;
  }

  async #sync(): Promise<void> {
    for (const root of await this.#roots()) await syncAll(root, this.#signal);
  }
}

/** The ways to deal with an entry that has the name of a new one. */
interface Obstacles {
  /** Moves the entry away. */
  clear(): Promise<void>;
  /** Moves the new entries from this directory into the one that is there. */
  merge?(directory: string): Promise<void>;
}

/** Renames a new file or tree to `to`, and replaces nothing. Resolves to false if it must be copied. */
async function place(from: string, to: string, { clear, merge }: Obstacles): Promise<boolean> {
  for (let clearings = 0; clearings < CLEARINGS_MAX; clearings++) {
    const outcome = await moveIfFree(from, to);
    if (outcome !== "taken") return outcome === "moved";

    const areDirectories =
      (await typeOf(from)) === "directory" && (await typeOf(to)) === "directory";
    if (merge && areDirectories) {
      await merge(from);
      return true;
    }
    await clear();
  }
  throw new NodeError("failed", `another program keeps creating ${to}`, {
    hint: "stop that program until the data is in place",
  });
}

function cannotRename(from: string, to: string): NodeError {
  return new NodeError("failed", `cannot rename ${from} to ${to}: they are on different disks`);
}

/** Tells whether entries can leave a directory for its parent without a copy. Those of a subvolume cannot. */
async function canRenameToParent(path: string): Promise<boolean> {
  const parent = dirname(path);
  if ((await stat(path)).dev !== (await stat(parent)).dev) return false;
  return access(parent, constants.W_OK).then(
    () => true,
    () => false,
  );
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
