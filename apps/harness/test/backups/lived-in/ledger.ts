import { lstatSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";

const KEPT = ".before-restore-";

/** Returns the lines of all files at a path. Without `withKept`, it skips what a restore has put aside there. */
export function linesAt(path: string, { withKept = false } = {}): string[] {
  try {
    if (!lstatSync(path).isDirectory())
      return readFileSync(path, "utf8").split("\n").filter(Boolean);
    const names = readdirSync(path).filter((name) => withKept || !name.includes(KEPT));
    return names.flatMap((name) => linesAt(join(path, name), { withKept }));
  } catch (error) {
    if (error.code === "ENOENT") return [];
    throw error;
  }
}

/** Knows each line that anyone has written, and each place that Flotilla's output has named. All lines differ. */
export class Ledger {
  /** The lines that must exist. */
  readonly #lines = new Set<string>();
  readonly #keptPaths = new Set<string>();
  /** The directories of the checkpoints that have replaced data, by revision. */
  readonly #checkpoints = new Map<number, string>();
  /** The lines that only checkpoints had at the last audit, with their revisions. */
  #onlyInCheckpoints = new Map<string, number[]>();
  readonly #pathOf: (path: string) => string;
  readonly totals = { written: 0, kept: 0, expired: 0 };

  /** `pathOf` tells how the test reaches a path of the machine. */
  constructor(pathOf: (path: string) => string) {
    this.#pathOf = pathOf;
  }

  add(line: string): void {
    this.#lines.add(line);
    this.totals.written++;
  }

  /** Notes the paths with replaced files that a command has printed. They must exist. */
  readOutput(output: string): void {
    for (const path of output.match(/\/[^\s,;]*\.before-restore-[^\s,;]+/g) ?? []) {
      expect(lstatSync(this.#pathOf(path), { throwIfNoEntry: false }), path).toBeDefined();
      this.#keptPaths.add(path);
    }
  }

  addCheckpoint(revision: number, directory: string): void {
    this.#checkpoints.set(revision, directory);
  }

  /**
   * Returns the lines that are neither in place nor where the output said. A line may have gone only together
   * with the checkpoints that alone had it. `revisions` are those that have a checkpoint now.
   */
  findLost(places: string[], revisions: number[]): string[] {
    const inPlace = new Set(places.flatMap((path) => linesAt(this.#pathOf(path))));
    const read = (path: string) => linesAt(this.#pathOf(path), { withKept: true });
    const kept = new Set([...this.#keptPaths].flatMap(read));
    const checkpoints = [...this.#checkpoints]
      .filter(([revision]) => revisions.includes(revision))
      .map(([revision, directory]) => ({ revision, lines: new Set(read(directory)) }));

    const lost: string[] = [];
    const onlyInCheckpoints = new Map<string, number[]>();
    for (const line of this.#lines) {
      if (inPlace.has(line) || kept.has(line)) continue;
      const holders = checkpoints.filter(({ lines }) => lines.has(line));
      const earlierHolders = this.#onlyInCheckpoints.get(line);
      if (holders.length > 0) {
        onlyInCheckpoints.set(
          line,
          holders.map(({ revision }) => revision),
        );
      } else if (earlierHolders?.every((revision) => !revisions.includes(revision))) {
        this.#lines.delete(line);
        this.totals.expired++;
      } else {
        lost.push(line);
      }
    }
    this.#onlyInCheckpoints = onlyInCheckpoints;
    this.totals.kept = kept.size;
    return lost;
  }
}
