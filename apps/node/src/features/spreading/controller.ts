import type { Controller, Engine } from "../../engine/engine.js";
import { modelOf } from "../../state/placement/ties.js";
import { readinessOf } from "../../state/readiness.js";
import { refusalsOfMove } from "../../state/rollouts/successors.js";
import { launchOf } from "../../state/runs/launch.js";
import { runOf, staysFinished } from "../../state/runs/run.js";
import { instancesOf } from "../../state/units/instances.js";
import { isFromCompose } from "../../state/units/unit-models.js";
import type { FeatureContext } from "../feature.js";
import { isRestarting } from "../restarts/index.js";

/** The parts of the daemon that {@link SpreadController} uses. */
export interface SpreadControllerOptions
  extends Pick<FeatureContext, "view" | "models" | "planner"> {
  readonly engine: Pick<Engine, "carryOut">;
  readonly successors: Pick<FeatureContext["successors"], "ofMoves">;
  /** How long a machine must be unchanged before it gets a replica. */
  readonly stableMs: number;
  /** A monotonic clock in milliseconds; the process's by default. */
  readonly now?: () => number;
}

/** The shortest time between two searches for a move. */
const INTERVAL_MS = 5_000;
/** A replica is moved at most this often, so one that keeps coming back causes little churn. */
const REST_MS = 600_000;

/**
 * Moves one replica at a time, and only while all replicas of its template are stable. A move
 * improves the spread only if there are two or more, so the others serve meanwhile. The agent takes
 * the replica out of discovery and ingress before it stops it.
 */
export class SpreadController implements Controller {
  readonly #options: SpreadControllerOptions;
  /** Each machine's condition, and since when this leader has seen it. */
  #machines = new Map<string, { readonly condition: string; readonly sinceMs: number }>();
  readonly #movedAt = new Map<string, number>();
  #nextMs = 0;
  /** The inputs of the last search. */
  #searched = "";
  /** The replica whose next machine is preparing. The search is repeated in each pass meanwhile. */
  #preparing: string | undefined;

  constructor(options: SpreadControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<undefined> {
    const { view, planner, engine, successors, now = () => performance.now() } = this.#options;
    const time = now();
    const preparing = this.#preparing;
    this.#preparing = undefined;
    if (time < this.#nextMs && preparing === undefined) return;
    this.#nextMs = time + INTERVAL_MS;
    const stable = this.#stableMachines(time, leadership);
    for (const [unit, at] of this.#movedAt) if (time - at >= REST_MS) this.#movedAt.delete(unit);
    const inputs = `${view.lastChange} ${this.#movedAt.size} ${[...stable]}`;
    const hasNews = inputs !== this.#searched || preparing !== undefined;
    if (!hasNews || stable.size === 0 || view.machines.size < 2) return;
    this.#searched = inputs;
    const actions = planner.current().respread(1, this.#movableReplicas());
    const target = actions.find(({ type }) => type === "schedule");
    if (target === undefined || !stable.has(target.machine)) {
      const isRefused = preparing !== undefined && refusalsOfMove(view, preparing).size > 0;
      if (isRefused) this.#movedAt.set(preparing, time);
      return;
    }

    if (successors.ofMoves(actions, "move").type !== "ready") {
      this.#preparing = target.unit;
      return;
    }
    this.#movedAt.set(target.unit, time);
    await engine.carryOut(actions, leadership);
  }

  #stableMachines(time: number, leadership: number): Set<string> {
    const { view, stableMs } = this.#options;
    const before = this.#machines;
    this.#machines = new Map();
    const stable = new Set<string>();
    for (const [id, { value, createRevision }] of view.machines) {
      const { bootId, availability, schedulable, disk = "ok", handedOver } = value;
      const condition = `${[leadership, createRevision, bootId, availability, schedulable, disk]}`;
      const known = before.get(id);
      const sinceMs = known?.condition === condition ? known.sinceMs : time;
      this.#machines.set(id, { condition, sinceMs });
      if (time - sinceMs >= stableMs && disk !== "full" && !handedOver) stable.add(id);
    }
    return stable;
  }

  #movableReplicas(): (unit: string) => boolean {
    const { view, models } = this.#options;
    const settled = new Map<string, boolean>();
    return (unit) => {
      const model = modelOf(unit, view, models);
      const template = model?.name.template;
      if (model === undefined || template === undefined || this.#movedAt.has(unit)) return false;
      if (staysFinished(runOf(view, unit))) return false;
      const isCompose = isFromCompose(view.units.get(unit)?.value.content ?? "");
      const machine = view.schedule.get(unit)?.value.machine ?? "";
      const isChecked = view.states.get(unit)?.get(machine)?.value.health !== undefined;
      if (!(model.flotilla.rebalance ?? (isCompose && isChecked))) return false;
      return settled.getOrInsertComputed(template, () => this.#isSettled(template));
    };
  }

  /** Tells whether two or more instances serve, all others have finished, and no other operation is about to stop one. */
  #isSettled(template: string): boolean {
    const { view } = this.#options;
    const phase = view.rollouts.get(template)?.value.phase;
    if (phase === "running" || phase === "reverting" || phase === "paused") return false;
    if (isRestarting(view, template)) return false;

    const unfinished = instancesOf(template, view).filter(
      (unit) => !staysFinished(runOf(view, unit)),
    );
    if (unfinished.length < 2) return false;
    return unfinished.every((unit) => {
      const machine = view.schedule.get(unit)?.value.machine ?? "";
      const state = view.states.get(unit)?.get(machine)?.value;
      const host = view.machines.get(machine)?.value;
      if (state === undefined || launchOf(view, unit) === undefined) return false;
      if (!host?.schedulable || host.availability === "draining") return false;
      const isCurrent = state.hash === view.units.get(unit)?.value.hash;
      return readinessOf(state) === "stable" && !state.leaving && isCurrent;
    });
  }
}
