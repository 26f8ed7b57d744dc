import type { UnitModel } from "@flotilla/units";
import type { Logger } from "pino";
import { stoppedDependency } from "../../state/ordering/stopped-dependency.js";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { hasOtherMachine } from "../../state/placement/unprepared.js";
import { backoffMs, FORGET_MS } from "../../state/runs/backoff.js";
import { timedRunOf } from "../../state/runs/launch.js";
import { isRetriedInPlace } from "../../state/runs/retry-in-place.js";
import type { ParsedUnit } from "../../state/units/unit-models.js";
import { unitStatus } from "../host/unit-status.js";
import type { PreparationFailures } from "../starts/preparation-failures.js";
import type { TargetSources } from "./unit-targets.js";
import type { UnitTarget, UnitWorker } from "./unit-worker.js";

/** The parts of the daemon that {@link UnitRetries} uses. */
export interface UnitRetriesOptions
  extends Pick<TargetSources, "view" | "supervisor" | "models" | "machineId"> {
  /** Tells whether this machine has given up on a unit, although it should run. */
  readonly gaveUp?: (name: string) => boolean;
  readonly failures?: Pick<PreparationFailures, "reasonOf" | "isUnprepared" | "forget">;
  readonly planner: ClusterPlanner;
  readonly log: Logger;
}

interface Failures {
  readonly launch: string;
  readonly count: number;
  /** The time of the last one, from `performance.now()`. */
  readonly at: number;
  /** Set until its retry has begun. */
  alarm: NodeJS.Timeout | undefined;
  isDue: boolean;
}

/**
 * Starts the units again that should run, and that must not move: a unit that this machine has given up on, if
 * {@link isRetriedInPlace} says so, a service that it cannot prepare, and a sidekick whose service has
 * returned. The engine retries all others.
 */
export class UnitRetries {
  readonly #options: UnitRetriesOptions;
  readonly #wake: () => void;
  readonly #failures = new Map<string, Failures>();

  constructor(options: UnitRetriesOptions, wake: () => void) {
    this.#options = options;
    this.#wake = wake;
  }

  /** Prepares a unit that is due for a retry, so that the worker's next `launch` starts it. */
  review(name: string, worker: UnitWorker, target: UnitTarget | undefined): void {
    const { launch, startedAt = 0 } = worker.loaded ?? {};
    if (launch === undefined || launch !== target?.launch || target.finished) return;
    const { view, models, machineId, gaveUp } = this.#options;
    const parsed = models.get(name, target);
    const { model } = parsed;
    // A pod starts its own containers.
    if (model === undefined || model.container?.pod) return;
    if (stoppedDependency(name, view, models)) return;
    const isMine = isRetriedInPlace(model, machineId, this.#options);
    const hasFailed = isMine && gaveUp?.(name) === true;
    const needsRetry = hasFailed || this.#awaitsPreparation(name, parsed);
    if (this.#hasServiceReturned(model, startedAt)) worker.relaunch();
    else if (this.#isDue(name, launch, needsRetry)) worker.retry();
  }

  /** Forgets the failures of units that this machine no longer has. */
  keepOnly(names: { has(name: string): boolean }): void {
    for (const [name, { alarm }] of this.#failures) {
      if (names.has(name)) continue;
      clearTimeout(alarm);
      this.#failures.delete(name);
    }
  }

  /**
   * Tells whether a service stays down because its preparation has failed, and nothing else is going to
   * retry it. A job must not run long after its command has failed, and Compose follows `restart:`.
   */
  #awaitsPreparation(name: string, { model, isComposeService, isOneOff }: ParsedUnit): boolean {
    const { supervisor, failures, gaveUp } = this.#options;
    const status = unitStatus(supervisor, name);
    if (status?.active !== "failed" || status.willRestart || gaveUp?.(name)) return false;
    if (model === undefined || failures?.reasonOf(status) === undefined) return false;
    const isJob =
      model.service?.type === "oneshot" || timedRunOf(this.#options.view, name) !== undefined;
    if (isJob || isComposeService || isOneOff) return false;
    return !failures.isUnprepared(status) || !hasOtherMachine(model, this.#options);
  }

  /** Tells whether all units in BindsTo= are up, and one of them came up after the last start. */
  #hasServiceReturned({ unit, service }: UnitModel, startedAt: number): boolean {
    if (service?.type === "oneshot" && !service.remainAfterExit) return false;
    const bound = unit.bindsTo.flatMap(
      (other) => unitStatus(this.#options.supervisor, other) ?? [],
    );
    return (
      bound.every(({ active }) => active === "active") &&
      bound.some(({ stateChangedAt }) => stateChangedAt > startedAt)
    );
  }

  #isDue(name: string, launch: string, needsRetry: boolean): boolean {
    const { log } = this.#options;
    const known = this.#failures.get(name);
    const isDue = known?.isDue ?? false;
    if (known) known.isDue = false;
    if (!needsRetry) return false;
    const now = performance.now();
    const earlier = known?.launch === launch && now - known.at < FORGET_MS ? known : undefined;
    if (earlier && (isDue || earlier.alarm)) return isDue;
    clearTimeout(known?.alarm);
    const count = (earlier?.count ?? 0) + 1;
    const failures: Failures = { launch, count, at: now, alarm: undefined, isDue: false };
    failures.alarm = setTimeout(() => {
      failures.alarm = undefined;
      failures.isDue = true;
      this.#wake();
    }, backoffMs(count)).unref();
    this.#failures.set(name, failures);
    log.info({ unit: name, count }, "unit failed on this machine; waiting to retry");
    return false;
  }
}
