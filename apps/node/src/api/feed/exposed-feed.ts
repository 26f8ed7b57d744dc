import type { OwnUnits } from "../auth/exposed/own-units.js";
import type { FeedRecords } from "./feed-records.js";

/**
 * Encodes the batches of one exposed worker. A record that it has got without its values is sent again,
 * at the same revision, in the batch that places the unit on the worker.
 */
export class ExposedFeed {
  readonly #machine: string;
  readonly #own: OwnUnits;
  #units: ReadonlySet<string> = new Set();
  /** The line that the worker has of each record that lacks something. */
  readonly #reduced = new Map<string, string>();

  constructor(machine: string, own: OwnUnits) {
    this.#machine = machine;
    this.#own = own;
  }

  /** Returns the lines of a batch. Call it only while the index matches the view. */
  lines(changes: readonly [key: string, isFollowed: boolean][], records: FeedRecords): string[] {
    const units = this.#own.on(this.#machine);
    const hasNewUnit = !units.isSubsetOf(this.#units);
    this.#units = units;

    const changed = new Map(changes);
    const candidates = new Set([...changed.keys(), ...(hasNewUnit ? this.#reduced.keys() : [])]);
    return [...candidates].flatMap((key) => {
      const before = this.#reduced.get(key);
      this.#reduced.delete(key);
      if (changed.get(key) === false) return records.lineOf(key, false);

      const reduced = records.reducedLineOf(key, { machine: this.#machine, units });
      if (reduced === undefined) return records.lineOf(key, true);
      this.#reduced.set(key, reduced);
      return reduced === before ? [] : reduced;
    });
  }
}
