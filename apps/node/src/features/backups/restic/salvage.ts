import type { BigIntStats } from "node:fs";
import { lstat, opendir, realpath, rmdir, truncate, unlink } from "node:fs/promises";
import { dirname } from "node:path";
import { isWithin } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import { subpathIn } from "../../data/index.js";
import { ifMissing } from "../../volumes/index.js";
import { arePacksDamaged, checkStructure } from "./check.js";
import { type Failure, failuresIn, hasUnknownBlob } from "./damage-messages.js";
import { catchFailure, type FailedRun } from "./error-output.js";
import { filesWithBlobs } from "./find.js";
import type { Restic } from "./restic.js";
import { escapePattern, ROOT, restoreFiles } from "./transfer.js";

/** The files of a snapshot to restore. */
export interface Selection {
  /** A relative path. Default: all. */
  readonly subpath?: string;
  /** Paths in the snapshot, which begin with its root. */
  readonly excluded?: readonly string[];
}

/** No part of the requested data can be read. */
export class TotalLossError extends NodeError {
  constructor() {
    super("failed", "its backup is damaged, and none of it can be read", {
      hint: "restore it from another backup with --backup; flotilla backup verify says how to repair the repository",
    });
  }
}

/** Runs of restic that sort the readable files of short packs from the others. */
const RETRIES_MAX = 64;
/** Since 0.17, restic itself tries each blob of a short pack. */
const TRIES_EACH_BLOB = 17;

/**
 * Restores the readable files of a snapshot into a directory. Returns the relative paths that damage has cost,
 * with a final slash for a directory, and leaves nothing at them. Rejects for any other failure, such as an outage
 * or a full disk.
 */
export function restoreReadable(
  restic: Restic,
  snapshot: string,
  directory: string,
  signal: AbortSignal,
  selection: Selection = {},
): Promise<string[]> {
  return new Salvage(restic, snapshot, directory, signal).run(selection);
}

/** Paths of failures have one character for each byte. All others are text. */
class Salvage {
  readonly #restic: Restic;
  readonly #snapshot: string;
  readonly #directory: string;
  readonly #signal: AbortSignal;
  #retriesLeft = RETRIES_MAX;

  constructor(restic: Restic, snapshot: string, directory: string, signal: AbortSignal) {
    this.#restic = restic;
    this.#snapshot = snapshot;
    this.#directory = directory;
    this.#signal = signal;
  }

  async run({ subpath = "", excluded = [] }: Selection): Promise<string[]> {
    const wanted = subpath === "" ? `/${ROOT}` : `/${ROOT}/${subpath}`;
    let failed = await this.#restore(filterOptions(wanted, excluded));

    // restic writes no file's content at all if the index lacks a blob.
    let unindexed: string[] = [];
    if (failed !== undefined && hasUnknownBlob(failed.output)) {
      unindexed = (await this.#unindexedFiles()).filter((path) => isWithin(path, wanted));
      if (unindexed.length === 0) throw failed.error;
      failed = await this.#restore(filterOptions(wanted, [...excluded, ...unindexed]));
    }

    const failures = failed === undefined ? [] : await this.#confirm(failed);
    const damaged = [...unindexed, ...failures.map(({ path }) => textOf(path))];
    if (damaged.some((path) => isWithin(wanted, path))) throw new TotalLossError();

    const removed = await this.#remove(await this.#withoutReadable(failures));
    const relative = unindexed.map((path) => subpathIn(`/${ROOT}`, path));
    return [...relative, ...removed.map(textOf)].sort();
  }

  #restore(filter: readonly string[]): Promise<FailedRun | undefined> {
    const options = this.#restic.version >= 15 ? [...filter, "--sparse"] : filter;
    const signal = this.#signal;
    return catchFailure((readErrors) =>
      restoreFiles(this.#restic, this.#snapshot, this.#directory, signal, options, readErrors),
    );
  }

  async #unindexedFiles(): Promise<string[]> {
    const damage = await checkStructure(this.#restic, this.#signal);
    return filesWithBlobs(this.#restic, this.#snapshot, damage?.lostBlobs ?? [], this.#signal);
  }

  /** Returns the failures of a run if damage is the cause of all, and otherwise throws its error. */
  async #confirm({ error, output }: FailedRun): Promise<Failure[]> {
    const failures = failuresIn(output);
    if (failures === undefined) throw error;
    const blamesPack = failures.some(({ kind }) => kind === "pack");
    if (blamesPack && !(await arePacksDamaged(this.#restic, output, this.#signal))) throw error;
    return failures;
  }

  /** An old restic blames every file of a short pack. Restores those that have begun to arrive again. */
  async #withoutReadable(failures: readonly Failure[]): Promise<string[]> {
    const suspects: string[] = [];
    for (const { path, kind } of this.#restic.version < TRIES_EACH_BLOB ? failures : []) {
      if (kind === "pack" && (await this.#find(path))?.entry.isFile()) suspects.push(path);
    }
    const readable = new Set(await this.#bisect(suspects));
    return failures.map(({ path }) => path).filter((path) => !readable.has(path));
  }

  /** Returns those of some files that restic has restored and verified in a run without an error. */
  async #bisect(paths: readonly string[]): Promise<readonly string[]> {
    if (paths.length === 0 || this.#retriesLeft === 0) return [];
    this.#retriesLeft--;
    if (await this.#restoreAgain(paths)) return paths;
    if (paths.length === 1) return [];

    const middle = paths.length >> 1;
    const first = await this.#bisect(paths.slice(0, middle));
    return [...first, ...(await this.#bisect(paths.slice(middle)))];
  }

  async #restoreAgain(paths: readonly string[]): Promise<boolean> {
    // A file that no pattern matches stays empty, and so cannot pass for whole.
    for (const path of paths) await truncate((await this.#find(path))!.file);

    // restic would try the end of the pack for most of a minute.
    const shortRead = new AbortController();
    const readErrors = (chunk: Buffer): void => {
      if (/^Load\(<data\/.*(EOF|exist|no such file|range)/m.test(`${chunk}`)) shortRead.abort();
    };
    const signal = AbortSignal.any([this.#signal, shortRead.signal]);
    const options = [
      "--verify",
      ...paths.flatMap((path) => ["--include", patternOf(textOf(path))]),
    ];
    try {
      await restoreFiles(
        this.#restic,
        this.#snapshot,
        this.#directory,
        signal,
        options,
        readErrors,
      );
    } catch (error) {
      if (this.#signal.aborted || !shortRead.signal.aborted) throw error;
      return false;
    }

    for (const path of paths) {
      if (!(await this.#find(path))?.entry.size) return false;
    }
    return true;
  }

  /** Deletes what restic has left at damaged paths, and its other names. Returns all their relative paths. */
  async #remove(paths: readonly string[]): Promise<string[]> {
    const removed: string[] = [];
    const linked = new Set<string>();
    for (const path of paths) {
      const relative = subpathIn(`/${ROOT}`, path);
      const found = await this.#find(path);
      removed.push(found?.entry.isDirectory() ? `${relative}/` : relative);
      if (found === undefined) continue;

      if (found.entry.isDirectory()) await rmdir(found.file);
      else await unlink(found.file);
      if (found.entry.isFile() && found.entry.nlink > 1) linked.add(inodeOf(found.entry));
    }
    if (linked.size > 0) removed.push(...(await this.#removeLinks("", linked)));
    return removed;
  }

  /** restic names only the first of a damaged file's hard links. */
  async #removeLinks(subpath: string, inodes: ReadonlySet<string>): Promise<string[]> {
    const root = await realpath(this.#directory, "latin1");
    const removed: string[] = [];
    const directory = await opendir(bytesOf(`${root}/${subpath}`), { encoding: "latin1" });
    for await (const { name } of directory) {
      const path = subpath + name;
      const file = bytesOf(`${root}/${path}`);
      const entry = await lstat(file, { bigint: true });
      if (entry.isDirectory()) removed.push(...(await this.#removeLinks(`${path}/`, inodes)));
      else if (inodes.has(inodeOf(entry))) {
        await unlink(file);
        removed.push(path);
      }
    }
    return removed;
  }

  /** Returns what restic has written for the path of a failure, if anything. */
  async #find(path: string): Promise<{ file: Buffer; entry: BigIntStats } | undefined> {
    const root = await realpath(this.#directory, "latin1");
    const local = `${root}/${subpathIn(`/${ROOT}`, path)}`;
    const file = bytesOf(local);
    const entry = await lstat(file, { bigint: true }).catch(ifMissing(undefined));
    if (entry === undefined) return undefined;

    // Containers have chosen these names and links, and the path is from a message.
    const parent = await realpath(bytesOf(dirname(local)), "latin1");
    if (parent !== dirname(local) || !isWithin(path, `/${ROOT}`)) {
      throw new NodeError("failed", "restic has reported a file outside the backup");
    }
    return { file, entry };
  }
}

/** Returns restic's options for the files at `wanted`, without those at `excluded`. It refuses both kinds at once. */
function filterOptions(wanted: string, excluded: readonly string[]): string[] {
  if (excluded.length === 0) return ["--include", escapePattern(wanted)];

  const patterns: string[] = [];
  let outer = `/${ROOT}`;
  for (const name of subpathIn(outer, wanted).split("/").filter(Boolean)) {
    patterns.push(`${outer}/*`);
    outer = `${outer}/${escapePattern(name)}`;
    patterns.push(`!${outer}`);
  }
  patterns.push(...excluded.map(patternOf));
  return patterns.flatMap((pattern) => ["--exclude", pattern]);
}

/** In a class, the replacement character matches any byte that is not UTF-8. */
function patternOf(path: string): string {
  return escapePattern(path).replaceAll("\uFFFD", "[\uFFFD]");
}

function bytesOf(path: string): Buffer {
  return Buffer.from(path, "latin1");
}

function textOf(path: string): string {
  return bytesOf(path).toString("utf8");
}

function inodeOf({ dev, ino }: BigIntStats): string {
  return `${dev} ${ino}`;
}
