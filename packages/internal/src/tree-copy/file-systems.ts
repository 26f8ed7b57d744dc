import { stat, statfs } from "node:fs/promises";
import { join, relative } from "node:path";
import { type MountTable, readMountTable } from "../mount-table.js";
import { findPool, flushMappings, type Pool } from "./mergerfs.js";
import { perlCommand } from "./perl.js";
import { type RunOptions, run } from "./programs.js";
import REFRESH_SCRIPT from "./refresh.pl?raw";
import { rawPath, splitPath, untracked, type Version } from "./scan.js";

/**
 * When a file system records a write to a mapped file in that file's ctime:
 *
 * - `local`: at the first write to a page that is clean, as all are after a sync.
 * - `nfs`: when the page is written back, which a `stat` of the file does first.
 * - `mergerfs`: when the page is written back.
 * - `untracked`: perhaps never. tmpfs records no write to a page that was read first.
 */
type Kind = "local" | "nfs" | "mergerfs" | "untracked";

/** By the types that statfs(2) returns. */
const KINDS: ReadonlyMap<number, Kind> = new Map([
  [0xef53, "local"], // ext4
  [0x58465342, "local"], // XFS
  [0x9123683e, "local"], // btrfs
  [0x2fc12fc1, "local"], // ZFS
  [0x6969, "nfs"],
]);
const FUSE = 0x65735546;

/** A file server writes its own mapped pages back within 35 s, and its clock may be behind. */
const SERVER_LAG_MS = 120_000;

/** The part of a tree that is on one mount. */
interface Mount {
  /** The mount point, or the tree's root. */
  readonly path: string;
  readonly kind: Kind;
  readonly pool?: Pool;
}

type Options = Pick<RunOptions, "signal">;

/**
 * The file systems of a tree, each judged by itself. One is *tracked* if a file keeps its ctime only while it
 * keeps its content. That takes a {@link FileSystems.sync} before the file is read, and a
 * {@link FileSystems.reveal} before its ctime is compared.
 */
export class FileSystems {
  readonly #root: string;
  readonly #mounts: readonly Mount[];

  private constructor(root: string, mounts: readonly Mount[]) {
    this.#root = root;
    this.#mounts = mounts;
  }

  /** Judges the mounts at and below a real path, except those in the `excluded` real paths. */
  static async of(root: string, excluded: readonly string[] = []): Promise<FileSystems> {
    const table = await readMountTable("self");
    const nested = pointsBelow(root, table).filter(
      (point) => !excluded.some((path) => point === path || isBelow(point, path)),
    );
    // The entries below a name that is not UTF-8 cannot be told from the others.
    if (nested.some((point) => point.includes("\ufffd"))) {
      return new FileSystems(root, [{ path: root, kind: "untracked" }]);
    }

    const mounts = [await judge(root, table)];
    for (const point of nested) {
      // A later mount may hide it.
      const hidden: Mount = { path: point, kind: "untracked" };
      mounts.push(await judge(point, table).catch(() => hidden));
    }
    return new FileSystems(root, mounts);
  }

  /** The paths from which on the files are untracked. */
  get untracked(): string[] {
    return this.#pathsOf("untracked");
  }

  /** True if any part of the tree is tracked. */
  get hasTracked(): boolean {
    return this.#mounts.some(({ kind }) => kind !== "untracked");
  }

  /** For how long after a file's ctime another machine may have changed it without a trace. */
  get lagMs(): number {
    return this.#pathsOf("nfs").length > 0 ? SERVER_LAG_MS : 0;
  }

  /** Makes all mapped pages clean, so that the next write to one is recorded. */
  async sync(options: Options = {}): Promise<void> {
    const branches = this.#pools().flatMap((pool) => pool.branches);
    const paths = [...this.#pathsOf("local", "nfs", "mergerfs"), ...branches];
    if (paths.length > 0) await run(["sync", "--file-system", "--", ...paths], options);
  }

  /**
   * Makes the times show all writes so far. While the writers are paused, it spares NFS its round trip for each
   * file: the kernel's cache lacks only the writes of other machines, which no pause stops.
   */
  async reveal({ isPaused, ...options }: Options & { readonly isPaused: boolean }): Promise<void> {
    await flushMappings(this.#pools(), options);

    const cached = isPaused ? this.#pathsOf("mergerfs") : this.#pathsOf("mergerfs", "nfs");
    if (cached.length === 0) return;
    const refresh = ["-exec", ...perlCommand(REFRESH_SCRIPT, ["statx"]), "{}", "+"];
    // Files may vanish meanwhile.
    await run(["find", ...cached, "-xdev", ...refresh], { ...options, accepted: [0, 1] });
  }

  /** Marks the versions of the untracked entries in a listing of the tree. */
  markUntracked(listing: Map<string, Version>): void {
    if (this.untracked.length === 0) return;
    const kinds = new Map<string, Kind>();
    for (const { path, kind } of this.#mounts) kinds.set(rawPath(relative(this.#root, path)), kind);

    for (const [path, version] of listing) {
      const kind = kinds.get(path) ?? kinds.get(splitPath(path)[0]) ?? "untracked";
      kinds.set(path, kind);
      if (kind === "untracked") listing.set(path, untracked(version));
    }
  }

  #pathsOf(...kinds: Kind[]): string[] {
    return this.#mounts.filter(({ kind }) => kinds.includes(kind)).map(({ path }) => path);
  }

  #pools(): Pool[] {
    return this.#mounts.flatMap(({ pool }) => pool ?? []);
  }
}

/** Tells whether a tree is on one file system whose times show every write after a plain `sync`. */
export async function tracksWrites(source: string): Promise<boolean> {
  const table = await readMountTable("self");
  return pointsBelow(source, table).length === 0 && (await isLocal(source));
}

/** Tells whether a real path is a directory that this process can copy in passes. */
export async function canCopyInPasses(source: string): Promise<boolean> {
  return process.getuid?.() === 0 && (await stat(source)).isDirectory();
}

/** Tells whether a real path is on one tracked file system, so that all but its changes can be copied before the pause. */
export async function canCopyLive(source: string): Promise<boolean> {
  const hasMounts = pointsBelow(source, await readMountTable("self")).length > 0;
  if (hasMounts || !(await canCopyInPasses(source))) return false;
  return (await FileSystems.of(source)).hasTracked;
}

async function judge(path: string, table: MountTable): Promise<Mount> {
  const { type } = await statfs(path);
  if (type !== FUSE) return { path, kind: KINDS.get(type) ?? "untracked" };

  const pool = await findPool(path, table);
  if (pool === undefined) return { path, kind: "untracked" };
  const disks = pool.branches.flatMap((branch) => [branch, ...pointsBelow(branch, table)]);
  for (const disk of disks) {
    if (!(await isLocal(disk).catch(() => false))) return { path, kind: "untracked" };
  }
  return { path, kind: "mergerfs", pool };
}

async function isLocal(path: string): Promise<boolean> {
  return KINDS.get((await statfs(path)).type) === "local";
}

function pointsBelow(path: string, table: MountTable): string[] {
  const points = table.map(({ point }) => point).filter((point) => isBelow(point, path));
  return [...new Set(points)];
}

function isBelow(path: string, directory: string): boolean {
  return path !== directory && path.startsWith(join(directory, "/"));
}
