import { NEEDS } from "@flotilla/units";
import type { Clock } from "./clock.js";
import type { DependencyGraph } from "./jobs/graph.js";
import { isDown, type JobType } from "./jobs/job-type.js";
import { inverseOf, type Relation } from "./jobs/relations.js";
import { StartLimit } from "./service/start-limit.js";
import type { ActiveState, JobMode, JobResult } from "./types.js";
import type { UnitChange } from "./unit.js";

/** Upholds= may start one unit this often in this time, as systemd's limit for automatic starts. */
const UPHOLD_BURST = 16;
const UPHOLD_INTERVAL_MS = 10_000;

/** How a unit keeps another from being stopped by StopWhenUnneeded=. */
const KEEPS: readonly Relation[] = [...NEEDS, "wants", "upholds"];

/** What reactions need of the supervisor. */
export interface ReactionsOptions {
  readonly clock: Clock;
  readonly graph: () => DependencyGraph;
  readonly activeOf: (unit: string) => ActiveState | undefined;
  /** Inactive, failed or not loaded, and not one of those that are active all the same. */
  readonly isGone: (unit: string) => boolean;
  /** StopWhenUnneeded= of the unit. */
  readonly stopsUnneeded: (unit: string) => boolean;
  readonly hasJob: (unit: string) => boolean;
  /** How the units of OnFailure= and OnSuccess= are started. */
  readonly modeOf: (unit: string, key: "OnFailureJobMode" | "OnSuccessJobMode") => JobMode;
  /** Asks for a job; nobody waits for it. */
  readonly submit: (type: JobType, unit: string, why: string, mode?: JobMode) => void;
}

/**
 * What a unit's change of state, or the end of its job, does without anybody asking: OnFailure=, OnSuccess=,
 * PropagatesReloadTo=, PropagatesStopTo=, StopWhenUnneeded=, and BindsTo= and Upholds= of the others
 * (systemd.unit(5)).
 */
export class Reactions {
  readonly #options: ReactionsOptions;
  readonly #upholdLimits = new Map<string, StartLimit>();
  readonly #timers = new Map<string, () => void>();
  #stopped = false;

  constructor(options: ReactionsOptions) {
    this.#options = options;
  }

  /** Takes a change; `expected` when a job of the unit explains it. */
  notify(change: UnitChange, expected: boolean): void {
    if (this.#stopped) return;
    if (!change.willRestart) this.#startFollowers(change);
    if (!expected) this.#stopWith(change);
    if (!expected && isDown(change.before) && !isDown(change.after)) this.#startNeeded(change.name);
    if (!expected && change.after === "reloading") this.#reloadFollowers(change.name);
    if (isDown(change.after)) {
      this.#checkUpheld(change.name);
      this.#checkNeeded(change.name);
    } else if (change.after === "active") this.lookAt(change.name);
  }

  /** What the file of an active unit asks for all the time: it has become active, or files were read anew. */
  lookAt(unit: string): void {
    if (this.#stopped) return;
    for (const other of this.#options.graph().get(unit, "upholds")) this.#checkUpheld(other);
    this.#checkNeed(unit);
    this.#checkBonds(unit);
  }

  /** A job of the unit is over: what was put off for its sake is looked at again. */
  jobEnded(unit: string, result: JobResult): void {
    if (this.#stopped) return;
    // Other failures show in the unit's state.
    if (result === "dependency" || result === "timeout") this.#startOnFailure(unit);
    this.#checkUpheld(unit);
    this.#checkNeed(unit);
    this.#checkBonds(unit);
  }

  /** Forgets a unit. */
  forget(unit: string): void {
    this.#upholdLimits.delete(unit);
    this.#timers.get(unit)?.();
    this.#timers.delete(unit);
  }

  /** No reaction any more. */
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

  /** It came up by itself, as a device does when it is plugged in: what it needs and wants is to follow. */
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

  /** A service has said that it reloads. For a reload that was asked for there are jobs already. */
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

  /** Where a job stops the unit, its transaction stops these, too. */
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

  /** Those that the unit needed may not be needed any more. */
  #checkNeeded(name: string): void {
    const graph = this.#options.graph();
    const needed = KEEPS.flatMap((relation) => [...graph.get(name, relation)]);
    for (const unit of new Set(needed)) this.#checkNeed(unit);
  }

  /** StopWhenUnneeded=: later in this turn, so that a restart of the one that needed it comes first. */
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

  /** BindsTo=: it came up beside a unit that did not, or was bound later. Jobs that follow have their way first. */
  #checkBonds(unit: string): void {
    if (this.#options.graph().get(unit, "bindsTo").size === 0) return;
    this.#options.clock.setTimer(0, () => this.#stopIfUnbound(unit));
  }

  #stopIfUnbound(unit: string): void {
    const { activeOf, graph, hasJob, isGone, submit } = this.#options;
    if (this.#stopped || activeOf(unit) !== "active" || hasJob(unit)) return;
    const bonds = [...graph().get(unit, "bindsTo")];
    const gone = bonds.find((other) => !hasJob(other) && isGone(other));
    if (gone !== undefined) submit("stop", unit, `it is bound to ${gone}, which is not active`);
  }

  /** Later in this turn, so that an automatic restart or a job that follows has its way first. */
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
    const limit = this.#upholdLimits.get(unit) ?? new StartLimit(UPHOLD_INTERVAL_MS, UPHOLD_BURST);
    this.#upholdLimits.set(unit, limit);
    if (limit.admit(this.#options.clock.steady())) {
      // What is about to start in its place has the right of way.
      this.#options.submit("start", unit, "upheld by an active unit", "fail");
    } else {
      this.#checkAfter(unit, UPHOLD_INTERVAL_MS);
    }
  }
}
