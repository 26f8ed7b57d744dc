import type { RecordKind } from "./kinds/kind.js";

/** What of a view a follower has not seen yet. */
export interface UnseenChanges {
  /** The view was listed anew: whatever was known may be different. */
  readonly everything: boolean;
  /** Names of units of which something changed that the cluster wants or knows; or that are gone. */
  readonly units: ReadonlySet<string>;
  readonly machines: ReadonlySet<string>;
  /** Names of units whose place changed. */
  readonly schedule: ReadonlySet<string>;
  /** Names of units whose state on some machine changed. */
  readonly states: ReadonlySet<string>;
  /** A record that can tie units to a machine has changed. */
  readonly ties: boolean;
}

/** A follower with more unseen names than this reads the whole view again. */
const NAMES_MAX = 200_000;

/**
 * Gathers what changes in a view until somebody takes it. A name is held once, however often it
 * changes. A follower that has to read everything, such as a controller that has never led, holds none.
 */
export class ViewChanges {
  #everything = true;
  #units = new Set<string>();
  #machines = new Set<string>();
  #schedule = new Set<string>();
  #states = new Set<string>();
  #ties = false;

  /** All since the last call. */
  take(): UnseenChanges {
    const taken = {
      everything: this.#everything,
      units: this.#units,
      machines: this.#machines,
      schedule: this.#schedule,
      states: this.#states,
      ties: this.#ties,
    };
    this.#everything = false;
    this.#units = new Set();
    this.#machines = new Set();
    this.#schedule = new Set();
    this.#states = new Set();
    this.#ties = false;
    return taken;
  }

  /** Called by the view when a record changes. */
  changed({ folder, replans }: RecordKind, name: string): void {
    const held = this.#units.size + this.#machines.size + this.#schedule.size + this.#states.size;
    if (held >= NAMES_MAX) this.reset();
    if (this.#everything) return;
    if (replans === "unit") this.#units.add(name);
    else if (replans === "tied") this.#ties = true;
    else if (replans === "all") this.#everything = true;
    else if (folder === "machines" || folder === "overrides") this.#machines.add(name);
    else if (folder === "schedule") this.#schedule.add(name);
    else if (folder === "states") this.#states.add(name);
  }

  /** Told by the view: it was listed anew. */
  reset(): void {
    this.take();
    this.#everything = true;
  }
}
