import type { ClusterView } from "./cluster-view.js";
import type { ViewChanges } from "./view-changes.js";

type TrackedRecords = "units" | "schedule" | "states";

/**
 * Tracks the names of the units that satisfy a predicate on their file, placement or states. Only
 * the units that changed since the last call are evaluated again.
 */
export class TrackedNames {
  readonly #view: ClusterView;
  readonly #of: TrackedRecords;
  readonly #holds: (name: string) => boolean;
  readonly #unseen: ViewChanges;
  readonly #names = new Set<string>();

  constructor(view: ClusterView, of: TrackedRecords, holds: (name: string) => boolean) {
    this.#view = view;
    this.#of = of;
    this.#holds = holds;
    this.#unseen = view.follow();
  }

  current(): ReadonlySet<string> {
    const { everything, [this.#of]: changed } = this.#unseen.take();
    if (everything) this.#names.clear();
    for (const name of everything ? this.#view[this.#of].keys() : changed) {
      if (this.#holds(name)) this.#names.add(name);
      else this.#names.delete(name);
    }
    return this.#names;
  }
}
