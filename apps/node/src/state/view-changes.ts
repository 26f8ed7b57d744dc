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
  /** The machine of a volume has changed, or a move has begun or ended. */
  readonly volumes: boolean;
}

/** What tells of a unit itself, rather than of where it is. */
const OF_UNITS: readonly string[] = ["units", "desired", "finished", "failures", "sticky"];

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
  #volumes = false;

  /** All since the last call. */
  take(): UnseenChanges {
    const taken = {
      everything: this.#everything,
      units: this.#units,
      machines: this.#machines,
      schedule: this.#schedule,
      states: this.#states,
      volumes: this.#volumes,
    };
    this.#everything = false;
    this.#units = new Set();
    this.#machines = new Set();
    this.#schedule = new Set();
    this.#states = new Set();
    this.#volumes = false;
    return taken;
  }

  /** Told by the view: a record of this kind and name is not as it was. */
  changed(kind: string, name: string): void {
    const held = this.#units.size + this.#machines.size + this.#schedule.size + this.#states.size;
    if (held >= NAMES_MAX) this.reset();
    if (this.#everything) return;
    if (OF_UNITS.includes(kind)) this.#units.add(name);
    else if (kind === "machines" || kind === "overrides") this.#machines.add(name);
    else if (kind === "schedule") this.#schedule.add(name);
    else if (kind === "states") this.#states.add(name);
    else if (kind === "volumes" || kind === "volume-moves") this.#volumes = true;
    // The trust policy decides which machines any container may use.
    else if (kind === "trust-keys" || kind === "trust-settings") this.#everything = true;
  }

  /** Told by the view: it was listed anew. */
  reset(): void {
    this.take();
    this.#everything = true;
  }
}
