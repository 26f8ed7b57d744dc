import type { Action } from "@flotilla/scheduler";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isDeferred } from "./decisions.js";

/** The default number of units whose machines have yet to act on a decision. */
export const WINDOW_UNITS = 400;
/** A machine that does not act holds up the others for this many milliseconds, or for its TTL if that is longer. */
export const ACTION_MS = 10_000;

/**
 * Limits how far the engine runs ahead of the machines. Each decision causes several writes by its
 * machine, and an unlimited burst of those would delay the heartbeats that share the store with them.
 */
export class PlacementWindow {
  readonly #view: ClusterView;
  readonly #now: () => number;
  readonly #size: number;
  /** By unit, the last decision that its machine has not acted on. */
  readonly #pending = new Map<string, { readonly action: Action; readonly at: number }>();

  constructor(view: ClusterView, now: () => number, size: number = WINDOW_UNITS) {
    this.#view = view;
    this.#now = now;
    this.#size = size;
  }

  /** Whether half of the window is free. A plan costs too much to make one for each free place. */
  isOpen(): boolean {
    const { machines, states } = this.#view;
    for (const [unit, { action, at }] of this.#pending) {
      const isLoaded = states.get(unit)?.has(action.machine) ?? false;
      const isDone = isLoaded === (action.type === "schedule") || !machines.has(action.machine);
      const ttlMs = 1_000 * (machines.get(action.machine)?.value.ttlSeconds ?? 0);
      if (isDone || this.#now() - at >= Math.max(ACTION_MS, ttlMs)) this.#pending.delete(unit);
    }
    return this.#pending.size <= this.#size / 2;
  }

  /** Notes an action that was written. */
  add(action: Action): void {
    this.#pending.set(action.unit, { action, at: this.#now() });
  }

  /**
   * Returns the part of a plan that fits, which is all that it does to some machines. That keeps each
   * machine's constraints, and lets it report many units in one write. Failovers and moves come first.
   */
  select(actions: readonly Action[]): readonly Action[] {
    let room = this.#size - this.#pending.size;
    if (actions.length <= room) return actions;
    const targets = new Map<string, string>();
    for (const { type, unit, machine } of actions)
      if (type === "schedule") targets.set(unit, machine);
    // A plan begins with the units that leave a machine.
    const counts = new Map<string, number>();
    for (const action of actions) {
      const machine = targets.get(action.unit) ?? action.machine;
      const isCounted = machine === action.machine && !isDeferred(action, this.#view);
      counts.set(machine, (counts.get(machine) ?? 0) + Number(isCounted));
    }
    const chosen = new Set<string>();
    for (const [machine, count] of counts) {
      if (room <= 0) break;
      chosen.add(machine);
      room -= count;
    }
    return actions.filter(
      ({ unit, machine }) => chosen.has(machine) || chosen.has(targets.get(unit) ?? machine),
    );
  }
}
