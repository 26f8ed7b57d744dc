import { isOneOf } from "@flotilla/internal";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { failureCauseOf, isRecovering, isServing, readinessOf } from "../../state/readiness.js";
import type { RolloutRecord, StateRecord, UnitRecord } from "../../state/records.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { isClusterTimer, launchOf, timedRunOf } from "../../state/runs/launch.js";
import {
  holdsNothing,
  isClosed,
  isCompletedJob,
  runOf,
  type UnitRun,
} from "../../state/runs/run.js";
import { hasStoppedContainers } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { failedRequirementOf } from "./failed-requirement.js";
import { fitsNowhere } from "./fits-nowhere.js";
import { mustRecover, type Recovery, type UnitLook } from "./next-step.js";

/** How long the scheduler gets to place a unit that fits nowhere, or whose failure would not stop the rollout. */
const PLACEMENT_MS = 10_000;

/** How long a unit waits for a requirement that has failed, which the same deployment may be replacing. */
const REQUIREMENT_MS = 10_000;

/** The words for each cause of a failure. */
const PROBLEMS = {
  failed: "failed",
  restarted: "ended",
  exited: "exited",
  unhealthy: "is unhealthy",
} as const;
type Problem = keyof typeof PROBLEMS;

interface Observation {
  readonly hash: string;
  /** The time at which this file was first observed. */
  readonly firstMs: number;
  /** The last observed state, and when it began. */
  readonly state: string;
  readonly sinceMs: number;
  readonly wasHealthy: boolean;
}

/** What an update or a restart expects of its units. A rollout's record has these fields. */
export interface Expectations extends Recovery {
  /** The extra instance, if that is observed. */
  readonly extra?: string;
  readonly strategy: Pick<RolloutRecord["strategy"], "healthyMs" | "deadlineMs" | "patient">;
}

export interface ObserverOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  readonly now?: () => number;
}

/**
 * Follows the machines' verdicts on units during rollouts, and times the strategy's delay and deadline
 * by this process's clock. A new leader restarts the timers, which only makes it wait longer.
 */
export class Observer {
  readonly #options: ObserverOptions;
  readonly #now: () => number;
  /** By unit, and for a global one by machine. */
  readonly #observations = new Map<string, Map<string, Observation>>();
  /** Milliseconds until the first observed unit has been healthy for long enough. */
  #dueMs: number | undefined;

  constructor(options: ObserverOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
  }

  /**
   * Drops a unit's observations, which must not carry over to the next rollout, even of the same
   * file.
   */
  forget(unit: string): void {
    this.#observations.delete(unit);
  }

  /**
   * Returns the milliseconds until the first unit observed since the last call has been healthy for
   * long enough. No change in the view marks that moment, so the caller needs a timer.
   */
  takeDue(): number | undefined {
    const due = this.#dueMs;
    this.#dueMs = undefined;
    return due;
  }

  /** Observes a unit. A global unit has the condition of its worst machine. */
  look(unit: string, expected: Expectations): UnitLook {
    const { view, models } = this.#options;
    const file = view.units.get(unit)?.value;
    if (file === undefined) {
      this.#observations.delete(unit);
      return { hash: undefined, condition: "idle", serving: false };
    }
    if (!models.get(unit, file).model?.fleet.global) return this.#look(unit, file, "", expected);
    const looks = this.machinesOf(unit).map((machine) => {
      const look = this.lookOn(unit, machine, expected);
      const reason = look.reason && `${look.reason} on ${nameOfMachine(view, machine)}`;
      return { ...look, shown: unit, ...(reason && { reason }) };
    });
    const worst =
      looks.find(({ condition }) => condition === "bad") ??
      looks.find(({ condition }) => condition === "coming") ??
      looks.find(({ condition }) => condition === "good");
    const serving = looks.some((look) => look.serving);
    return { hash: file.hash, condition: "idle", ...worst, serving };
  }

  /** Observes a global unit on one machine. */
  lookOn(unit: string, machine: string, expected: Expectations): UnitLook {
    const { view } = this.#options;
    const file = fileOn(view, unit, machine);
    if (file === undefined) return { hash: undefined, condition: "idle", serving: false };
    const shown = `${unit} on ${nameOfMachine(view, machine)}`;
    return { ...this.#look(unit, file, machine, expected), shown };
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
  #look(unit: string, file: UnitRecord, place: string, expected: Expectations): UnitLook {
    const { view, models, planner } = this.#options;
    const { hash } = file;
    const { strategy } = expected;
    const isLaunched = view.desired.get(unit)?.value.state === "launched";
    if (!isLaunched || hasStoppedContainers(models.get(unit, file).model, view)) {
      // Its deadline starts again when it is started.
      this.#observations.delete(unit);
      return { hash, condition: "idle", serving: false };
    }
    const run = runOf(view, unit);
    // The job of a timer first runs its new file at the next elapse.
    const awaitsElapse = isClosed(run) && timedRunOf(view, unit) !== undefined;
    if (isCompletedJob(run) || awaitsElapse) return { hash, condition: "good", serving: true };
    const now = this.#now();
    const state = this.#stateOf(unit, file, place);
    const current = typeof state === "object" && state.hash === hash ? state : undefined;
    const entry = this.#observe(unit, place, hash, state === "nowhere" ? state : current, now);
    const serving = current?.launched === true && this.#isInService(unit, file, current);
    const machine = place || view.schedule.get(unit)?.value.machine;
    const bad = (cause: string, reason: string, container?: string): UnitLook => {
      const failure = { cause, unit, ...(machine && { machine }), ...(container && { container }) };
      return { hash, condition: "bad", serving, reason, failure };
    };
    const isOver = !serving && current !== undefined && isExit(current, launchOf(view, unit, hash));
    const problem = (current && problemOf(current)) ?? ((isOver || holdsNothing(run)) && "exited");
    // A Compose service may run once without being a job. Its exit fails only a unit that was in service,
    // or the extra instance, which must serve in such a unit's place.
    const mayExit = expected.excused?.includes(unit) && unit !== expected.extra;
    if (problem === "exited" && mayExit && isSuccess(run, current, launchOf(view, unit))) {
      return { hash, condition: "good", serving: false };
    }
    // Stopping a container that migrates its data could leave data that neither version can read.
    const isAwaited = problem === "unhealthy" && strategy.patient && !entry.wasHealthy;
    const mayMigrate = isAwaited && failureCauseOf(current) !== "failed";
    if (problem && !mayMigrate) {
      const detail = this.#detailOf(current, machine);
      return bad(problem, PROBLEMS[problem] + detail, current?.problem?.unit);
    }
    if (machine && current?.notStarted === "dependency" && now - entry.sinceMs > REQUIREMENT_MS) {
      const failed = failedRequirementOf(unit, machine, view, models);
      if (failed) return bad("failed", `cannot start, because ${failed} has failed`, failed);
    }
    const isUnplaced =
      state === "nowhere" &&
      now - entry.sinceMs > PLACEMENT_MS &&
      planner.slowMachines().length === 0;
    if (isUnplaced && (!mustRecover(expected, unit) || fitsNowhere(unit, this.#options))) {
      return bad("unplaced", "has no machine");
    }
    const leftMs = strategy.healthyMs - (now - entry.sinceMs);
    if (serving && leftMs <= 0) {
      // Restart the deadline, so that a unit that must become healthy again after a move gets all
      // of it.
      this.#observations.get(unit)?.set(place, { ...entry, firstMs: now });
      return { hash, condition: "good", serving };
    }
    if (now - entry.firstMs <= strategy.deadlineMs) {
      if (serving) this.#dueMs = Math.min(this.#dueMs ?? leftMs, leftMs);
      return { hash, condition: "coming", serving };
    }
    const reason = `did not become healthy within ${Math.round(strategy.deadlineMs / 1_000)} s`;
    return bad("timeout", reason);
  }

  /** Returns the words that follow a problem: the machine's reason, or the container that breaks a pod. */
  #detailOf(state: StateRecord | undefined, machine = ""): string {
    const { unit: container, reason } = state?.problem ?? {};
    if (container === undefined) return reason === undefined ? "" : `: ${reason}`;

    const own = this.#options.view.states.get(container)?.get(machine)?.value;
    const problem = (own && problemOf(own)) ?? "failed";
    return `: ${container} ${PROBLEMS[problem]}${this.#detailOf(own, machine)}`;
  }

  #stateOf(unit: string, file: UnitRecord, place: string): StateRecord | "nowhere" | undefined {
    const { view, models } = this.#options;
    const { model } = models.get(unit, file);
    if (model !== undefined && isClusterTimer(model)) {
      // No machine runs it, so it is healthy as soon as the engine has activated it.
      return view.timers.get(unit)?.value.launch === launchOf(view, unit)
        ? timerState(file.hash)
        : undefined;
    }
    const machine = place || view.schedule.get(unit)?.value.machine;
    return machine === undefined ? "nowhere" : view.states.get(unit)?.get(machine)?.value;
  }

  /** A oneshot unit has done its service once it has ended without a failure. */
  #isInService(unit: string, file: UnitRecord, state: StateRecord): boolean {
    if (isServing(state)) return true;
    const isOneshot = this.#options.models.get(unit, file).model?.service?.type === "oneshot";
    return isOneshot && isOneOf(readinessOf(state), ["completed", "stopped"]);
  }

  #observe(
    unit: string,
    place: string,
    hash: string,
    state: StateRecord | "nowhere" | undefined,
    now: number,
  ): Observation {
    const places = this.#observations.getOrInsertComputed(unit, () => new Map());
    const seen = places.get(place);
    const known = seen?.hash === hash ? seen : undefined;
    const record = typeof state === "object" ? state : undefined;
    const words = record
      ? [record.active, record.sub, record.mainPid, isServing(record)].join()
      : `${state}`;
    const entry: Observation = {
      hash,
      firstMs: known?.firstMs ?? now,
      state: words,
      sinceMs: known !== undefined && known.state === words ? known.sinceMs : now,
      wasHealthy: known?.wasHealthy === true || isServing(record),
    };
    places.set(place, entry);
    return entry;
  }
}

function timerState(hash: string): StateRecord {
  const state = { load: "loaded", active: "active", sub: "waiting", mainPid: 0, restarts: 0 };
  return { ...state, hash, launched: true, changedAt: 0, readiness: "stable" };
}

/** Tells whether this launch ran and has exited with no restart to come. */
function isExit({ ended, notStarted }: StateRecord, launch: string | undefined): boolean {
  return ended !== undefined && ended === launch && notStarted === undefined;
}

/** The machine reports the exit of a Compose container before the leader records it. */
function isSuccess(
  run: UnitRun,
  state: StateRecord | undefined,
  launch: string | undefined,
): boolean {
  return holdsNothing(run) || (state?.run?.exit?.failed === false && state.run.launch === launch);
}

/** Returns the reason to stop a rollout. Even a single exit is one. */
function problemOf(state: StateRecord): Problem | undefined {
  const cause = failureCauseOf(state);
  const isBrokenPod = state.problem?.unit !== undefined && !isServing(state);
  if (cause === "unhealthy" || isBrokenPod) return "unhealthy";
  if (isOneOf(cause, ["unprepared", "unloadable"]) || state.active === "failed") return "failed";
  return isRecovering(state) ? "restarted" : undefined;
}
