import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { assemble } from "./assemble.js";
import { ambiguousInodes, copyBatch, type Piece } from "./copy-batch.js";
import { type Demand, demandOf, portionOf } from "./demand.js";
import { EarlierCopy, type EarlierPaths } from "./earlier-copy.js";
import { FileSystems } from "./file-systems.js";
import { type LostAttribute, lostAttribute } from "./lost-attributes.js";
import { findMovedDirectory } from "./moved-directories.js";
import { saveListing } from "./saved-listing.js";
import {
  bytesOf,
  factsOf,
  isDirectory,
  isSettled,
  isTracked,
  type Listing,
  presentVersion,
  rawPath,
  SLACK_MS,
  scan,
  separateDirectories,
  splitPath,
  type Version,
} from "./scan.js";
import { Skeleton, type Survey } from "./skeleton.js";

/** The copies that spare a new one its unchanged files. All paths are on the target's file system. */
export type Reuse =
  | {
      /** A directory for {@link TreeCopier.keep}. The files that are unchanged since are only placeholders. */
      readonly skeleton: string;
    }
  | {
      /** The copy with which the target shares the files that are unchanged since. */
      readonly earlier?: EarlierPaths | undefined;
      /** The file that gets the finished target's listing, so that it can be an earlier copy in turn. */
      readonly listing?: string;
    };

/** Each entry of a batch may need an open directory. */
const BATCH_ENTRIES = 900;
/** How often the last pass looks again for a directory, and for a file, that a program of the machine has moved. */
const RESCANS_MAX = 4;
const REPLACEMENTS_MAX = 10;

/**
 * Copies a tree in passes. Each pass copies the versions that it has no piece for, so a renamed directory
 * or another name of a file costs nothing. The pieces become a tree only after the last pass. That
 * pass also copies all entries of the file systems that are untracked: see {@link FileSystems}.
 */
export class TreeCopier {
  readonly #source: string;
  readonly #target: string;
  readonly #excluded: readonly string[];
  readonly #work: string;
  readonly #contents: string;
  readonly #pieces = new Map<Version, Piece>();
  /** The versions that were so recent when they were copied that they may stand for several contents. */
  readonly #unsettled = new Set<Version>();
  readonly #skeleton: Skeleton | undefined;
  readonly #earlier: EarlierCopy | undefined;
  readonly #listingFile: string | undefined;
  #survey: Survey = { listing: new Map(), changes: new Map() };
  /** When the latest sync began. */
  #syncedAt = 0;
  /** See {@link FileSystems.lagMs}. */
  #lagMs = 0;
  /** The survey comes from {@link TreeCopier.measure}, and no pass has used it yet. */
  #isMeasured = false;
  #batches = 0;

  constructor(source: string, target: string, excluded: readonly string[], reuse: Reuse = {}) {
    if ("skeleton" in reuse) this.#skeleton = new Skeleton(reuse.skeleton);
    else {
      this.#earlier = reuse.earlier && new EarlierCopy(reuse.earlier);
      this.#listingFile = reuse.listing;
    }
    this.#source = source;
    this.#target = target;
    this.#excluded = excluded;
    // Files cannot be renamed between the subvolumes of btrfs, and the target may be one.
    this.#work = mkdtempSync(join(target, ".flotilla-copy-"));
    this.#contents = join(this.#work, "contents");
    mkdirSync(this.#contents);
  }

  /** Returns the room that the first pass needs. */
  async measure(): Promise<Demand> {
    await this.#scan(true);
    this.#isMeasured = true;
    const changes = [...this.#survey.changes].filter((entry) => !this.#earlier?.has(...entry));
    return demandOf(rawPath(this.#source), new Map(changes), this.#syncedAt);
  }

  /** Copies the changes while writers run. Returns the milliseconds that this took, without the scan. */
  async copyLive(): Promise<number> {
    if (!this.#isMeasured) await this.#scan(true);
    this.#isMeasured = false;

    const start = performance.now();
    this.#deleteOutdated();
    const tracked = new Map([...this.#survey.changes].filter(([, version]) => isTracked(version)));
    for (const version of await this.#copyMissing(tracked, true)) {
      if (!isSettled(version, this.#syncedAt)) this.#unsettled.add(version);
    }
    return performance.now() - start;
  }

  /** Copies as much of what was measured as fits into `roomBytes`. It takes the place of all passes. */
  async copyPortion(roomBytes: number): Promise<void> {
    const { changes } = this.#survey;
    await this.#copyMissing(
      portionOf(rawPath(this.#source), changes, this.#syncedAt, roomBytes),
      true,
    );
  }

  /**
   * Copies the last changes. The writers must be paused. Programs of the machine cannot be, so a file
   * that they delete or rename meanwhile is left out. A directory is found under its new name, or this throws.
   */
  async copyLast(): Promise<void> {
    for (const version of this.#unsettled) this.#pieces.delete(version);
    const pausedAt = Date.now();
    for (let rescans = 0; ; rescans++) {
      await this.#scan(false);
      await this.#copyMissing(this.#survey.changes, false);

      const moved = findMovedDirectory({
        root: this.#source,
        excluded: this.#excluded,
        listing: this.#survey.listing,
        missing: this.#missing().map(([path]) => path),
        changedSince: pausedAt - SLACK_MS,
        pausedAt,
      });
      if (moved === undefined) break;
      if (rescans === RESCANS_MAX) {
        throw new Error(`a process that is not paused keeps moving ${bytesOf(moved)}`);
      }
    }
    await this.#copyReplacements();
  }

  /** Returns an extended attribute that the copies so far lack, because the target's file system refuses it. */
  findLostAttribute(): LostAttribute | undefined {
    for (const [path, version] of this.#survey.changes) {
      const name = this.#pieces.get(version)?.lostAttribute;
      if (name !== undefined) return lostAttribute(path, name);
    }
    return undefined;
  }

  /** Makes the target the tree that the last pass saw, and returns its number of placeholders. It does not sync. */
  async finish(): Promise<number> {
    this.#forgetMissing();
    const { listing, changes } = this.#survey;
    const places = { target: this.#target, work: this.#work };
    if (this.#skeleton) await this.#skeleton.assemble(this.#survey, this.#pieces, places);
    else await assemble(listing, this.#pieces, places);
    if (this.#listingFile) saveListing(this.#listingFile, listing, (one) => this.#isExact(one));

    let placeholders = 0;
    for (const [path, version] of listing) {
      if (version.startsWith("f") && !changes.has(path)) placeholders++;
    }
    return placeholders;
  }

  /** Makes the finished target the skeleton. Unless its content `isSaved`, the next copy repeats the changes. */
  async keep(isSaved: boolean): Promise<void> {
    await this.#skeleton?.keep(
      this.#survey,
      this.#target,
      (version) => isSaved && this.#isExact(version),
    );
  }

  /** Tells whether the copy of a version equals the source for as long as that keeps the version. */
  #isExact(version: Version): boolean {
    const isWhole = this.#pieces.get(version)?.lostAttribute === undefined;
    return isWhole && isSettled(version, this.#syncedAt - this.#lagMs);
  }

  /** Surveys the source. A live pass syncs it first, so that the later ones notice every write. */
  async #scan(isLive: boolean): Promise<void> {
    const fileSystems = await FileSystems.of(this.#source, this.#excluded);
    this.#lagMs = fileSystems.lagMs;
    if (isLive) {
      this.#syncedAt = Date.now();
      await fileSystems.sync();
    }
    await fileSystems.reveal({ isPaused: !isLive });

    const listing = await scan(this.#source, this.#excluded, isLive);
    separateDirectories(listing);
    fileSystems.markUntracked(listing);
    this.#survey = { listing, changes: this.#skeleton?.changesIn(listing) ?? listing };
  }

  #missing(): [path: string, version: Version][] {
    return [...this.#survey.changes].filter(([, version]) => !this.#pieces.has(version));
  }

  /** Copies the entries that have no piece. Returns the versions that it has copied. */
  async #copyMissing(entries: Listing, isLive: boolean): Promise<Version[]> {
    const { listing } = this.#survey;
    const missing = new Map<Version, string>();
    for (const [path, version] of entries) {
      if (!this.#pieces.has(version)) missing.set(version, path);
    }

    if (missing.size === 0) return [];
    const all = this.#shareUnchanged(missing);
    const ambiguous = ambiguousInodes(listing);
    const root = rawPath(this.#source);
    const shared = { root, contents: this.#contents, ambiguous, listing, isLive };
    for (let start = 0; start < all.length; start += BATCH_ENTRIES) {
      const paths = all.slice(start, start + BATCH_ENTRIES);
      const directory = join(this.#work, `${this.#batches++}`);
      const pieces = await copyBatch({ ...shared, paths, directory });
      for (const [path, piece] of pieces) this.#pieces.set(listing.get(path)!, piece);
    }
    return [...missing.keys()].filter((version) => this.#pieces.has(version));
  }

  /** Takes the pieces that the earlier copy has. Returns the paths of the other entries. */
  #shareUnchanged(missing: ReadonlyMap<Version, string>): string[] {
    if (this.#earlier === undefined) return [...missing.values()];
    const directory = join(this.#work, `${this.#batches++}`);
    mkdirSync(directory);

    const prefix = rawPath(directory);
    const others: string[] = [];
    for (const [version, path] of missing) {
      const piece = `${prefix}/${this.#pieces.size}`;
      if (this.#earlier.link(path, version, piece)) this.#pieces.set(version, { path: piece });
      else others.push(path);
    }
    return others;
  }

  /** Copies the files that have taken the place of listed ones. A file that is saved by a rename never was absent. */
  async #copyReplacements(): Promise<void> {
    const { listing, changes } = this.#survey;
    for (let round = 0; ; round++) {
      const replaced = new Map<string, Version>();
      for (const [path] of this.#missing()) {
        const version = presentVersion(`${rawPath(this.#source)}/${path}`);
        if (version === undefined) continue;
        for (const entries of [listing, changes, replaced]) entries.set(path, version);
      }

      const [first] = replaced.keys();
      if (first === undefined) return;
      if (round === REPLACEMENTS_MAX) {
        throw new Error(`a process that is not paused keeps replacing ${bytesOf(first)}`);
      }
      await this.#copyMissing(replaced, false);
    }
  }

  /** Drops the changes that have no piece from the survey, with all that is below them. */
  #forgetMissing(): void {
    const { listing, changes } = this.#survey;
    for (const [path, version] of changes.size > 0 ? listing : []) {
      const isMissing = changes.has(path) && !this.#pieces.has(version);
      if (!isMissing && isDirectory(listing.get(splitPath(path)[0]))) continue;
      if (path === "") throw new Error(`${this.#source} was moved or removed`);
      listing.delete(path);
      changes.delete(path);
    }
  }

  /** Keeps the copy from needing much more room than the tree. */
  #deleteOutdated(): void {
    const present = new Set(this.#survey.changes.values());
    for (const [version, { path }] of this.#pieces) {
      if (present.has(version) && !this.#unsettled.has(version)) continue;
      this.#pieces.delete(version);
      rmSync(bytesOf(path), { recursive: true });
    }
    this.#unsettled.clear();
    const unused = new Set(readdirSync(this.#contents));
    if (unused.size === 0) return;
    for (const version of present) unused.delete(factsOf(version).inode);
    for (const inode of unused) rmSync(join(this.#contents, inode));
  }
}
