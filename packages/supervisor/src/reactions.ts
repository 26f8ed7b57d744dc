import { NEEDS } from "@flotilla/units";
import type { Clock } from "./clock.js";
import type { DependencyGraph } from "./jobs/graph.js";
import { isDown, type JobType } from "./jobs/job-type.js";
import { inverseOf, type Relation } from "./jobs/relations.js";
import { StartLimit } from "./service/start-limit.js";
import type { ActiveState, JobMode, JobResult } from "./types.js";
import type { UnitChange } from "./unit.js";

/** The rate limit for starts of one unit by Upholds=, as in systemd. */
const UPHOLD_BURST = 16;
const UPHOLD_INTERVAL_MS = 10_000;

/** The relations that keep a unit from being stopped by StopWhenUnneeded=. */
const KEEPS: readonly Relation[] = [...NEEDS, "wants", "upholds"];

export interface ReactionsOptions {
  readonly clock: Clock;
  readonly graph: () => DependencyGraph;
  readonly activeOf: (unit: string) => ActiveState | undefined;
  /** True if the unit is inactive, failed or not loaded, and does not count as built in. */
  readonly isGone: (unit: string) => boolean;
  /** StopWhenUnneeded= of the unit. */
  readonly stopsUnneeded: (unit: string) => boolean;
  readonly hasJob: (unit: string) => boolean;
  /** Returns the job mode for the units of OnFailure= or OnSuccess=. */
  readonly modeOf: (unit: string, key: "OnFailureJobMode" | "OnSuccessJobMode") => JobMode;
  /** Submits a job without waiting for it. */
  readonly submit: (type: JobType, unit: string, why: string, mode?: JobMode) => void;
}

/**
 * Submits the jobs that follow automatically from a state change or a finished job: OnFailure=,
 * OnSuccess=, PropagatesReloadTo=, PropagatesStopTo=, StopWhenUnneeded=, and other units' BindsTo=
 * and Upholds= (systemd.unit(5)).
 */
export class Reactions {
  readonly #options: ReactionsOptions;
  readonly #upholdLimits = new Map<string, StartLimit>();
  readonly #timers = new Map<string, () => void>();
  #stopped = false;

  constructor(options: ReactionsOptions) {
    this.#options = options;
  }

  /** Handles a state change. `expected` is true if the unit's job caused it. */
  notify(change: UnitChange, expected: boolean): void {
    if (this.#stopped) return;
    if (!change.willRestart && !change.isRestored) this.#startFollowers(change);
    if (!expected) this.#stopWith(change);
    if (!expected && isDown(change.before) && !isDown(change.after)) this.#startNeeded(change.name);
    if (!expected && change.after === "reloading") this.#reloadFollowers(change.name);
    if (isDown(change.after)) {
      this.#checkUpheld(change.name);
      this.#checkNeeded(change.name);
    } else if (change.after === "active") this.enforceConstraints(change.name);
  }

  /** Enforces an active unit's continuous constraints, after it starts or definitions change. */
  enforceConstraints(unit: string): void {
    if (this.#stopped) return;
    for (const other of this.#options.graph().get(unit, "upholds")) this.#checkUpheld(other);
    this.#checkNeed(unit);
    this.#checkBindsTo(unit);
  }

  /** Repeats the checks that were deferred while the unit had a job. */
  jobEnded(unit: string, result: JobResult): void {
    if (this.#stopped) return;
    // Other failures show in the unit's state.
    if (result === "dependency" || result === "timeout") this.#startOnFailure(unit);
    this.#checkUpheld(unit);
    this.#checkNeed(unit);
    this.#checkBindsTo(unit);
  }

  forget(unit: string): void {
    this.#upholdLimits.delete(unit);
    this.#timers.get(unit)?.();
    this.#timers.delete(unit);
  }

  /** Disables all further reactions. */
  stop(): void {
    this.#stopped = true;
    for (const unit of [...this.#timers.keys()]) this.forget(unit);
  }

  #startFollowers({ name, before, after }: UnitChange): void {
    if (after === "failed" && before !== "failed") this.#startOnFailure(name);
    else if (after === "inactive" && before !== "inactive" && before !== "failed") {
      for (const other of this.#options.graph().get(name, "onSuccess")) {
        const mode = this.#options.modeOf(name, "OnSuccessJobMode");
        this.#options.submit("start", other, `OnSuccess= of ${name}`, mode);
      }
    }
  }

  /** Starts the dependencies of a unit that came up without a job, such as a plugged-in device. */
  #startNeeded(name: string): void {
    const graph = this.#options.graph();
    for (const relation of ["requires", "bindsTo", "wants"] as const) {
      for (const other of graph.get(name, relation)) {
        const state = this.#options.activeOf(other);
        if (state !== "inactive" && state !== "failed") continue;
        const mode = relation === "wants" ? "fail" : "replace";
        this.#options.submit("start", other, `${name} has started`, mode);
      }
    }
  }

  /** Propagates a reload that a service began itself. A requested reload already has these jobs. */
  #reloadFollowers(name: string): void {
    for (const other of this.#options.graph().get(name, "propagatesReloadTo")) {
      if (this.#options.activeOf(other) !== "active") continue;
      this.#options.submit("reload", other, `${name} is reloading`, "fail");
    }
  }

  #startOnFailure(name: string): void {
    const mode = this.#options.modeOf(name, "OnFailureJobMode");
    for (const other of this.#options.graph().get(name, "onFailure")) {
      this.#options.submit("start", other, `OnFailure= of ${name}`, mode);
    }
  }

  /** Propagates a stop that no job caused. A stop job's transaction already does this. */
  #stopWith({ name, before, after }: UnitChange): void {
    const wasUp = before === "active" || before === "activating" || before === "reloading";
    const isUp = after === "active" || after === "activating" || after === "reloading";
    if (!wasUp || isUp) return;
    const graph = this.#options.graph();
    const bound = [...graph.get(name, "boundBy"), ...graph.get(name, "propagatesStopTo")];
    for (const other of new Set(bound)) {
      const state = this.#options.activeOf(other);
      if (state === "active" || state === "activating" || state === "reloading") {
        this.#options.submit("stop", other, `stop propagated from ${name}`);
      }
    }
  }

  /** Checks whether the dependencies of a stopped unit are still needed. */
  #checkNeeded(name: string): void {
    const graph = this.#options.graph();
    const needed = KEEPS.flatMap((relation) => [...graph.get(name, relation)]);
    for (const unit of new Set(needed)) this.#checkNeed(unit);
  }

  /** Checks StopWhenUnneeded=, deferred so that a restart of the dependent unit comes first. */
  #checkNeed(unit: string): void {
    if (!this.#options.stopsUnneeded(unit)) return;
    this.#options.clock.setTimer(0, () => this.#stopIfUnneeded(unit));
  }

  #stopIfUnneeded(unit: string): void {
    if (this.#stopped || this.#options.activeOf(unit) !== "active") return;
    if (this.#options.hasJob(unit)) return;
    const graph = this.#options.graph();
    const isNeeded = KEEPS.flatMap((relation) => [...graph.get(unit, inverseOf(relation))]).some(
      (other) => !isDown(this.#options.activeOf(other)) || this.#options.hasJob(other),
    );
    if (!isNeeded) this.#options.submit("stop", unit, "no longer needed");
  }

  /**
   * Checks BindsTo=, since the other unit may not have started or the binding may be new. Deferred
   * so that follow-up jobs come first.
   */
  #checkBindsTo(unit: string): void {
    if (this.#options.graph().get(unit, "bindsTo").size === 0) return;
    this.#options.clock.setTimer(0, () => this.#stopIfUnbound(unit));
  }

  #stopIfUnbound(unit: string): void {
    const { activeOf, graph, hasJob, isGone, submit } = this.#options;
    if (this.#stopped || activeOf(unit) !== "active" || hasJob(unit)) return;
    const boundTo = [...graph().get(unit, "bindsTo")];
    const gone = boundTo.find((other) => !hasJob(other) && isGone(other));
    if (gone !== undefined) submit("stop", unit, `it is bound to ${gone}, which is not active`);
  }

  /** Checks Upholds=, deferred so that an automatic restart or a follow-up job comes first. */
  #checkUpheld(unit: string): void {
    if (this.#options.graph().get(unit, "upheldBy").size === 0 || this.#timers.has(unit)) return;
    this.#checkAfter(unit, 0);
  }

  #checkAfter(unit: string, ms: number): void {
    const cancel = this.#options.clock.setTimer(ms, () => {
      this.#timers.delete(unit);
      if (this.#needsStart(unit)) this.#startUpheld(unit);
    });
    this.#timers.set(unit, cancel);
  }

  #needsStart(unit: string): boolean {
    const state = this.#options.activeOf(unit);
    if ((state !== "inactive" && state !== "failed") || this.#options.hasJob(unit)) return false;
    return [...this.#options.graph().get(unit, "upheldBy")].some(
      (other) => this.#options.activeOf(other) === "active",
    );
  }

  #startUpheld(unit: string): void {
    const limit = this.#upholdLimits.getOrInsertComputed(
      unit,
      () => new StartLimit(UPHOLD_INTERVAL_MS, UPHOLD_BURST),
    );
    if (limit.admit(this.#options.clock.steady())) {
      // The mode `fail` gives priority to a conflicting unit that is about to start.
      this.#options.submit("start", unit, "upheld by an active unit", "fail");
    } else {
      this.#checkAfter(unit, UPHOLD_INTERVAL_MS);
    }
  }
}
