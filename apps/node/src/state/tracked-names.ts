import type { ClusterView } from "./cluster-view.js";
import type { ViewChanges } from "./view-changes.js";

type TrackedRecords = "units" | "schedule" | "states";

/**
 * The names of units for which something holds that their records, their places or their states decide. Only
 * what changed since the last look is looked at again.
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
