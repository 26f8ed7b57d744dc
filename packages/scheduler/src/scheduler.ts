import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { Preference } from "./cluster/preference.js";
import { explainUnit } from "./explain/explain.js";
import { explainUnplaced } from "./explain/unplaced.js";
import { CHANGES_INPUT, SCHEDULER_OPTIONS, STATE_INPUT } from "./known-options.js";
import type { UnitNode } from "./model/unit-node.js";
import { type Assignment, assign } from "./passes/assignment.js";
import { Candidates, type Scheduling } from "./passes/candidates.js";
import { drain } from "./passes/drain.js";
import { evict } from "./passes/eviction.js";
import { sortedByName } from "./passes/groups.js";
import { merge } from "./passes/queue.js";
import { rebalance, respread } from "./passes/rebalance.js";
import { actions } from "./session/actions.js";
import { Base } from "./session/base.js";
import type {
  Action,
  ChangesInput,
  MachineVerdict,
  Plan,
  StateInput,
  Strategy,
  Unplaced,
} from "./types.js";

/** The result of the planning passes, valid until they are rolled back. */
interface Outcome extends Assignment {
  /** Why each unit was evicted or preempted. Units displaced by Replaces= are not included. */
  readonly reasons: ReadonlyMap<UnitNode, string>;
}

/**
 * An incremental scheduler. Its cost depends on the changes and the pending units, not on the size
 * of the cluster. Its plan always equals that of {@link plan} for the same state. Planning does not
 * change its state: report the actions that were carried out like any other change.
 *
 * @example
 * ```ts
 * const scheduler = new Scheduler({ strategy: "pack" });
 * scheduler.apply({ machines: new Map([["n1", machine]]), units: new Map([["a.service", job]]) });
 * const { actions } = scheduler.plan();
 * scheduler.applyActions(actions);
 * ```
 */
export class Scheduler {
  readonly #strategy: Strategy;
  readonly #base: Base;
  readonly #scheduling: Scheduling;
  #plan: Plan | undefined;

  constructor(options: { readonly strategy?: Strategy | undefined } = {}) {
    warnOfUnknownOptions("new Scheduler", options, SCHEDULER_OPTIONS);
    this.#strategy = options.strategy || "least-units";
    this.#base = new Base(this.#strategy);
    const { cluster } = this.#base;
    const preference = new Preference(cluster.machines);
    this.#scheduling = { cluster, preference, candidates: new Candidates(cluster) };
  }

  /** Creates a session from a complete state. */
  static of(state: StateInput): Scheduler {
    warnOfUnknownOptions("Scheduler.of", state, STATE_INPUT);
    const scheduler = new Scheduler({ strategy: state.strategy });
    scheduler.#base.begin(state);
    return scheduler;
  }

  /**
   * Applies changes. An entry that equals the known one costs one comparison, but a job object that
   * was given before is read again. Throws a TypeError for malformed input, and then changes nothing.
   */
  apply(changes: ChangesInput): void {
    warnOfUnknownOptions("Scheduler.apply", changes, CHANGES_INPUT);
    if (this.#base.apply(changes)) this.#plan = undefined;
  }

  /** Applies the placements that result from the actions. */
  applyActions(actions: readonly Action[]): void {
    if (this.#base.apply({ placements: placementsOf(actions) })) this.#plan = undefined;
  }

  /** Returns the actions needed to place every wanted unit and remove all others. */
  plan(): Plan {
    this.#plan ??= this.#try(({ waiting, reasons }) => ({
      actions: actions(this.#base, reasons),
      waiting: namesOf(waiting),
    }));
    return this.#plan;
  }

  /**
   * Returns the units that remain pending after the plan, sorted by name, with each machine's
   * refusal.
   */
  unplaced(): readonly Unplaced[] {
    return this.#try(({ waiting }) => explainUnplaced(sortedByName(waiting), this.#scheduling));
  }

  /**
   * Returns every reason why each machine, sorted by ID, cannot run the unit. The unit counts as
   * not placed, and units that must be evicted are ignored. Empty for an unknown unit.
   */
  explain(unit: string): readonly MachineVerdict[] {
    const node = this.#base.cluster.units.byName.get(unit);
    if (node === undefined) return [];
    return this.#undo(() => {
      this.#evict();
      return explainUnit(node, this.#scheduling);
    });
  }

  /** Returns the names of the machine's global units; see {@link globalUnitsFor}. */
  globalUnits(machineId: string): readonly string[] {
    const { cluster, dirty } = this.#base;
    const machine = cluster.machines.byId.get(machineId);
    if (machine === undefined) return [];
    if (dirty.has(machine)) {
      cluster.recomputeGlobals(machine);
      cluster.commit();
    }
    return namesOf(machine.globals);
  }

  /**
   * Returns up to `maxMoves` moves that spread instances and even out the load or, with `pack`,
   * empty machines. Only units that pass `mayMove` move. Each
   * move is an unschedule and a schedule action. Targets are where the plan would put the units
   * after all have been unscheduled. Empty while `plan()` has actions. A plan never contains such
   * moves.
   */
  rebalance(maxMoves: number, mayMove: (unit: string) => boolean = () => true): readonly Action[] {
    return this.#voluntary("rebalanced", () =>
      rebalance(maxMoves, this.#strategy, this.#scheduling, mayMove),
    );
  }

  /** Like {@link rebalance}, but returns only moves that spread the units of a group better. */
  respread(maxMoves: number, mayMove: (unit: string) => boolean): readonly Action[] {
    return this.#voluntary("to spread the instances of its template", () =>
      respread(maxMoves, this.#scheduling, mayMove),
    );
  }

  #voluntary(reason: string, move: () => readonly UnitNode[]): readonly Action[] {
    let leaving = this.#moves(reason, move).filter(({ type }) => type === "unschedule");
    while (leaving.length > 0) {
      const { actions } = this.#planWithout(leaving);
      const places = new Map(placementsOf(actions));
      const moving = leaving.filter(({ unit, machine }) => {
        const to = places.get(unit);
        return to !== undefined && to !== machine;
      });
      const disturbs = actions.some(({ type }) => type === "unschedule");
      if (moving.length === leaving.length && !disturbs) {
        const names = new Set(leaving.map(({ unit }) => unit));
        return [...leaving, ...actions.filter(({ unit }) => names.has(unit))];
      }
      // Drop the moves that would return a unit to its machine or displace another unit.
      leaving = moving.length < leaving.length ? moving : leaving.slice(0, -1);
    }
    return [];
  }

  /**
   * Returns moves off `draining` machines, so that at most `atOnce` are in progress, including the
   * `underWay` that already are. Each move is an unschedule and a schedule action. A MachineOf=
   * group moves together regardless of its size. A unit that fits nowhere else stays, and so does
   * the group of one that `mayMove` refuses, given the units that this call has `moved` so far.
   * Empty while `plan()` has actions. A plan never contains such moves.
   */
  drain(
    atOnce: number,
    underWay = 0,
    mayMove: (unit: string, moved: readonly string[]) => boolean = () => true,
  ): readonly Action[] {
    return this.#moves("the machine is drained", () =>
      drain(atOnce, underWay, this.#scheduling, mayMove),
    );
  }

  /** Returns the plan that would follow these unschedule actions. */
  #planWithout(leaving: readonly Action[]): Plan {
    this.applyActions(leaving);
    const plan = this.plan();
    this.apply({ placements: new Map(leaving.map(({ unit, machine }) => [unit, machine])) });
    return plan;
  }

  #moves(reason: string, move: () => readonly UnitNode[]): readonly Action[] {
    if (this.plan().actions.length > 0) return [];
    return this.#undo(() => {
      const moved = move();
      return actions(this.#base, new Map(moved.map((unit) => [unit, reason])));
    });
  }

  #try<T>(use: (outcome: Outcome) => T): T {
    return this.#undo(() => {
      const { queue } = this.#base;
      const evicted = this.#evict();
      const displacedUnits = [...evicted.keys()].sort(queue.order);
      const waiting = merge(queue.sorted(), displacedUnits, queue.order);
      const assignment = assign(waiting, queue.order, this.#scheduling);
      const reasons = new Map([...assignment.pushed, ...evicted]);
      return use({ ...assignment, reasons });
    });
  }

  /** Evicts invalid placements from dirty machines. A machine without any is marked clean. */
  #evict(): Map<UnitNode, string> {
    const { cluster, dirty } = this.#base;
    const evicted = new Map<UnitNode, string>();
    for (const machine of dirty) {
      const mark = cluster.mark();
      const globals = namesOf(machine.globals).join();
      const displacedUnits = evict(machine, cluster);
      for (const [unit, reason] of displacedUnits) evicted.set(unit, reason);
      if (displacedUnits.size > 0 || namesOf(machine.globals).join() !== globals) continue;
      // The eviction pass had no net effect.
      cluster.rollback(mark);
      dirty.delete(machine);
    }
    return evicted;
  }

  /**
   * Runs `work` on the reported state, with global units settled, and then rolls its changes back.
   */
  #undo<T>(work: () => T): T {
    const { cluster, dirty } = this.#base;
    for (const machine of dirty) cluster.recomputeGlobals(machine);
    cluster.commit();
    try {
      return work();
    } finally {
      cluster.rollback(0);
    }
  }
}

/** Returns the placements that result from the actions, one per unit. */
function placementsOf(actions: readonly Action[]): Iterable<readonly [string, string | undefined]> {
  const places = actions.map(({ type, unit, machine }) => {
    return [unit, type === "schedule" ? machine : undefined] as const;
  });
  // Only a unit that moves appears twice, so deduplicate only if something is unscheduled.
  return actions.some(({ type }) => type === "unschedule") ? new Map(places) : places;
}

function namesOf(units: readonly UnitNode[]): string[] {
  return sortedByName(units).map(({ name }) => name);
}
