import type { Action } from "@flotilla/scheduler";
import { preparesItself, SHUTDOWN_PREPARATION_MS } from "../../state/rollouts/successors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Successors } from "./successors.js";

/** The dependencies of {@link ShutdownGate}. */
export interface ShutdownGateOptions {
  readonly view: ClusterView;
  readonly successors: Pick<Successors, "ofMoves">;
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/**
 * Leaves the units on a machine that shuts down until their next machines have prepared, for a limited
 * time. They all leave together, because the machine orders their stops.
 */
export class ShutdownGate {
  readonly #options: ShutdownGateOptions;
  /** When this leader first saw each shutdown. */
  #sinceMs = new Map<string, number>();

  constructor(options: ShutdownGateOptions) {
    this.#options = options;
  }

  /** Returns a plan's actions without those that would stop such a unit. */
  admit(actions: readonly Action[]): readonly Action[] {
    const { view, successors, now = () => performance.now() } = this.#options;
    const stops = actions.filter((action) => this.#isStopOfShutdown(action));
    const before = this.#sinceMs;
    this.#sinceMs = new Map();

    const held = new Set<Action>();
    for (const [machine, ofMachine] of Map.groupBy(stops, (stop) => stop.machine)) {
      const sinceMs = before.get(machine) ?? now();
      this.#sinceMs.set(machine, sinceMs);
      // A machine that cannot see the requests would stop its units itself after a few seconds.
      if (now() - sinceMs >= SHUTDOWN_PREPARATION_MS || !preparesItself(view, machine)) continue;

      const units = new Set(ofMachine.map(({ unit }) => unit));
      const moves = actions.filter(({ unit }) => units.has(unit));
      if (successors.ofMoves(moves, "shutdown").type !== "preparing") continue;
      for (const stop of ofMachine) held.add(stop);
    }
    return held.size === 0 ? actions : actions.filter((action) => !held.has(action));
  }

  #isStopOfShutdown({ type, unit, machine }: Action): boolean {
    const { view } = this.#options;
    const isShuttingDown = view.machines.get(machine)?.value.schedulable === false;
    return type === "unschedule" && isShuttingDown && view.states.has(unit);
  }
}
