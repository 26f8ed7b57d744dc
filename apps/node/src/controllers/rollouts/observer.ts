import type { ClusterPlanner } from "../../state/cluster-planner.js";
import type { ClusterView } from "../../state/cluster-view.js";
import { fileOn } from "../../state/file-on.js";
import { isClusterTimer, isFinished, launchOf } from "../../state/launch.js";
import type { RolloutRecord, StateRecord, UnitRecord } from "../../state/records.js";
import type { UnitModels } from "../../state/unit-models.js";
import type { UnitLook } from "./next-step.js";

interface Sight {
  readonly hash: string;
  /** When this file was seen first. */
  readonly firstMs: number;
  /** What was seen last, and since when it is so. */
  readonly state: string;
  readonly sinceMs: number;
  readonly restarts: number | undefined;
}

export interface ObserverOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  readonly now?: () => number;
}

/**
 * Watches what becomes of units, by this process's clock alone: other machines' clocks may be wrong.
 * A leader that takes over begins to count anew, which only makes it more patient.
 */
export class Observer {
  readonly #options: ObserverOptions;
  readonly #now: () => number;
  /** By unit, and for a global one by machine. */
  readonly #sights = new Map<string, Map<string, Sight>>();
  /** How soon one of those looked at is well for long enough, milliseconds. */
  #dueMs: number | undefined;

  constructor(options: ObserverOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
  }

  /** What a rollout saw of a unit says nothing to the next one, also where that brings the same file. */
  forget(unit: string): void {
    this.#sights.delete(unit);
  }

  /**
   * Milliseconds until the first of the units looked at since the last call has been well for as long as it must:
   * nothing else changes then that would ask for another look.
   */
  takeDue(): number | undefined {
    const due = this.#dueMs;
    this.#dueMs = undefined;
    return due;
  }

  /** A global unit is as well as on the machine where it is worst. */
  look(unit: string, rollout: RolloutRecord): UnitLook {
    const { view, models } = this.#options;
    const file = view.units.get(unit)?.value;
    if (file === undefined) {
      this.#sights.delete(unit);
      return { hash: undefined, condition: "good" };
    }
    if (!models.get(unit, file).model?.fleet.global) return this.#look(unit, file, "", rollout);
    const looks = this.machinesOf(unit).map((machine) => {
      const look = this.lookOn(unit, machine, rollout);
      return look.reason === undefined ? look : { ...look, reason: `${look.reason} on ${machine}` };
    });
    const worst =
      looks.find(({ condition }) => condition === "bad") ??
      looks.find(({ condition }) => condition === "coming");
    return { hash: file.hash, condition: "good", ...worst };
  }

  /** One machine's part of a global unit. */
  lookOn(unit: string, machine: string, rollout: RolloutRecord): UnitLook {
    const file = fileOn(this.#options.view, unit, machine);
    if (file === undefined) return { hash: undefined, condition: "good" };
    return this.#look(unit, file, machine, rollout);
  }

  /** The machines that a global unit has to run on. */
  machinesOf(unit: string): string[] {
    const { view, planner } = this.#options;
    const scheduler = planner.current();
    return [...view.machines.keys()]
      .filter((id) => scheduler.globalUnits(id).includes(unit))
      .sort();
  }

  /** `place` is the machine of a global unit; another's is where it is scheduled. */
  #look(
    unit: string,
    file: UnitRecord,
    place: string,
    { strategy, phase }: RolloutRecord,
  ): UnitLook {
    const { view } = this.#options;
    const { hash } = file;
    const wanted = view.desired.get(unit)?.value.state === "launched";
    if (!wanted || isFinished(view, unit)) return { hash, condition: "good" };
    const now = this.#now();
    const state = this.#stateOf(unit, file, place);
    // On the way back nobody waits for a unit that no machine takes: it may never have had one.
    if (state === "nowhere" && phase === "reverting") return { hash, condition: "good" };
    const current = typeof state === "object" && state.hash === hash ? state : undefined;
    const sight = this.#see(unit, place, hash, current, now);
    const problem = current && problemOf(current, sight.restarts);
    if (problem !== undefined) return { hash, condition: "bad", reason: problem };
    const well = current?.launched === true && this.#isWell(unit, file, current);
    const leftMs = strategy.healthyMs - (now - sight.sinceMs);
    if (well && leftMs <= 0) {
      // The deadline is for becoming well: one that has to again, after a move, gets all of it.
      this.#sights.get(unit)?.set(place, { ...sight, firstMs: now });
      return { hash, condition: "good" };
    }
    if (now - sight.firstMs <= strategy.deadlineMs) {
      if (well) this.#dueMs = Math.min(this.#dueMs ?? leftMs, leftMs);
      return { hash, condition: "coming" };
    }
    const reason = `was not well after ${Math.round(strategy.deadlineMs / 1_000)} s`;
    return { hash, condition: "bad", reason };
  }

  #stateOf(unit: string, file: UnitRecord, place: string): StateRecord | "nowhere" | undefined {
    const { view, models } = this.#options;
    const { model } = models.get(unit, file);
    if (model !== undefined && isClusterTimer(model)) {
      // No machine has it: it is well as soon as the engine counts its time.
      return view.timers.get(unit)?.value.launch === launchOf(view, unit)
        ? timerState(file.hash)
        : undefined;
    }
    const machine = place || view.schedule.get(unit)?.value.machine;
    return machine === undefined ? "nowhere" : view.states.get(unit)?.get(machine)?.value;
  }

  #isWell(unit: string, file: UnitRecord, { active, health = "healthy" }: StateRecord): boolean {
    if (active !== "inactive") return active === "active" && health === "healthy";
    // A oneshot unit that did its work is well; any other has yet to start.
    return this.#options.models.get(unit, file).model?.service?.type === "oneshot";
  }

  #see(
    unit: string,
    place: string,
    hash: string,
    state: StateRecord | undefined,
    now: number,
  ): Sight {
    const places = this.#sights.get(unit) ?? new Map<string, Sight>();
    this.#sights.set(unit, places);
    const seen = places.get(place);
    const known = seen?.hash === hash ? seen : undefined;
    const words = state && [state.active, state.sub, state.mainPid, state.health].join();
    const sight: Sight = {
      hash,
      firstMs: known?.firstMs ?? now,
      state: words ?? "",
      sinceMs: known !== undefined && known.state === (words ?? "") ? known.sinceMs : now,
      restarts: known?.restarts ?? state?.restarts,
    };
    places.set(place, sight);
    return sight;
  }
}

function timerState(hash: string): StateRecord {
  const state = { load: "loaded", active: "active", sub: "waiting", mainPid: 0, restarts: 0 };
  return { ...state, hash, launched: true, changedAt: 0 };
}

function problemOf(
  { active, sub, restarts, health }: StateRecord,
  before: number | undefined,
): string | undefined {
  if (active === "failed") return "failed";
  if (sub === "auto-restart" || (before !== undefined && restarts > before)) return "ended";
  return health === "unhealthy" ? "is unhealthy" : undefined;
}
