import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/**
 * Explains why units have no machine. Planning is a pure function of the view, so any node can do
 * this, whether or not it leads. Reasons are computed on demand, once per revision.
 */
export class UnplacedReasons {
  readonly #view: ClusterView;
  readonly #planner: ClusterPlanner;
  #reasons: ReadonlyMap<string, string> = new Map();
  #revision = -1;

  constructor(view: ClusterView, planner: ClusterPlanner) {
    this.#view = view;
    this.#planner = planner;
  }

  get size(): number {
    const { waiting } = this.#planner.current().plan();
    return waiting.filter((unit) => this.#needsMachine(unit)).length;
  }

  reason(unit: string): string | undefined {
    const reason = this.#current().get(unit);
    return reason !== undefined && this.#needsMachine(unit) ? reason : undefined;
  }

  #needsMachine(unit: string): boolean {
    return !staysFinished(runOf(this.#view, unit));
  }

  #current(): ReadonlyMap<string, string> {
    if (this.#revision !== this.#view.revision) {
      const unplaced = this.#planner.current().unplaced();
      this.#reasons = new Map(unplaced.map((each) => [each.unit, each.reason]));
      this.#revision = this.#view.revision;
    }
    return this.#reasons;
  }
}
