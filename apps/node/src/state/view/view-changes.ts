import type { RecordKind } from "../kinds/kind.js";

/** The changes of a view that a follower has not seen yet. */
export interface UnseenChanges {
  /** The view was listed again, so anything may have changed. */
  readonly everything: boolean;
  /** Units whose file, desired state or other planning records were changed or deleted. */
  readonly units: ReadonlySet<string>;
  readonly machines: ReadonlySet<string>;
  /** Units whose placement changed. */
  readonly schedule: ReadonlySet<string>;
  /** Names of units whose state on some machine changed. */
  readonly states: ReadonlySet<string>;
  /** A record that can tie units to a machine has changed. */
  readonly ties: boolean;
}

/** A follower with more unseen names than this reads the whole view again. */
const NAMES_MAX = 200_000;

const MACHINE_FOLDERS: ReadonlySet<string> = new Set(["machines", "overrides", "members"]);

/**
 * Collects a view's changes until they are taken. Each name is kept once, however often it changes.
 * A follower that has to read everything, such as a controller that has never led, keeps none.
 */
export class ViewChanges {
  #everything = true;
  #units = new Set<string>();
  #machines = new Set<string>();
  #schedule = new Set<string>();
  #states = new Set<string>();
  #ties = false;

  /** Returns and clears the changes since the last call. */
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
    if (replans === "unit") this.#units.add(name.split("/", 1)[0] ?? name);
    else if (replans === "tied") this.#ties = true;
    else if (MACHINE_FOLDERS.has(folder)) this.#machines.add(name);
    else if (folder === "schedule") this.#schedule.add(name);
    else if (folder === "states") this.#states.add(name);
  }

  /** Called by the view after a new listing. */
  reset(): void {
    this.take();
    this.#everything = true;
  }
}
