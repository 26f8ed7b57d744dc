import { isDeepStrictEqual } from "node:util";
import { sleep } from "@flotilla/internal";
import type { UnitStatus } from "@flotilla/supervisor";
import type { StateRecord } from "../../state/records.js";
import { isStoppedForUpdate, switchOn } from "../../state/rollouts/replacements.js";
import { launchOf } from "../../state/runs/launch.js";
import type { UnitHealth } from "../health/unit-health.js";
import { unitStatus } from "../host/unit-status.js";
import { takesRequests } from "../status/judge-readiness.js";
import type { UnitContext } from "../unit-context.js";
import { type Measurement, OutageClock, type Step } from "./outage-clock.js";
import { serverOf } from "./unit-server.js";

/** The dependencies of {@link Outages}. */
export interface OutagesOptions {
  readonly health: Pick<UnitHealth, "stateOf">;
  /** Called when the result of {@link Outages.of} has changed. */
  readonly onChange: (unit: string) => void;
}

/** One replacement of a unit, and what is known of its runs. A run is named by its `startedAt`. */
interface Watch {
  readonly clock: OutageClock;
  readonly replacedRun: number;
  firstSuccessor?: number;
  listeningRun?: number;
  /** The `performance.now()` at which the watch ends if no successor serves. */
  readonly limitMs: number;
  /** The `performance.now()` at which the watch ends. */
  untilMs: number;
  measurement?: Measurement | undefined;
  outage?: StateRecord["outage"];
}

const POLL_MS = 200;
/** A successor that fails this soon after it began to serve is part of the outage. */
const PROBATION_MS = 60_000;
/** The longest that a unit is watched while it does not serve. */
const OUTAGE_MS_MAX = 3_600_000;

/**
 * Measures for how long the replacements of this machine's units refuse clients. The result is part of a
 * unit's state, so it reaches the leader together with the successor's health.
 */
export class Outages implements Disposable {
  readonly #context: UnitContext;
  readonly #options: OutagesOptions;
  readonly #closing = new AbortController();
  readonly #watches = new Map<string, Watch>();

  constructor(context: UnitContext, options: OutagesOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Notes that a unit's clients begin to wait for its successor. One without TCP ports has none. */
  begin(unit: string): void {
    const { config, view, machineId } = this.#context;
    const record = switchOn(view, unit, machineId);
    if (record?.ports === undefined) return;
    if (this.#watches.get(unit)?.replacedRun === record.startedAt) return;

    const nowMs = performance.now();
    const clock = new OutageClock(config["replacement-wait"] * 1_000, nowMs);
    const limitMs = nowMs + OUTAGE_MS_MAX;
    const watch = { clock, replacedRun: record.startedAt, limitMs, untilMs: limitMs };
    this.#watches.set(unit, watch);
    void this.#follow(unit, watch);
  }

  /** Returns the refusals of a unit's latest replacement, if it has caused any. */
  of(unit: string): StateRecord["outage"] {
    const watch = this.#watches.get(unit);
    if (watch !== undefined) this.#observe(unit, watch);
    return watch?.outage;
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
  }

  async #follow(unit: string, watch: Watch): Promise<void> {
    const { signal } = this.#closing;
    const isCurrent = (): boolean => !signal.aborted && this.#watches.get(unit) === watch;
    while (isCurrent() && performance.now() < watch.untilMs && this.#isWantedHere(unit)) {
      await this.#lookAtPorts(unit, watch);
      const before = watch.outage;
      this.#observe(unit, watch);
      if (watch.outage !== before) this.#options.onChange(unit);
      await sleep(POLL_MS, signal);
    }
    if (!isCurrent()) return;

    this.#watches.delete(unit);
    if (watch.outage !== undefined) this.#options.onChange(unit);
  }

  /** A unit that a user has stopped refuses clients on purpose, and only its new machine sees one that has moved. */
  #isWantedHere(unit: string): boolean {
    const { view, files, machineId } = this.#context;
    if (launchOf(view, unit) === undefined) return isStoppedForUpdate(view, unit);
    const isGlobal = files.wanted(unit)?.model?.fleet.global === true;
    return isGlobal || view.schedule.get(unit)?.value.machine === machineId;
  }

  async #lookAtPorts(unit: string, watch: Watch): Promise<void> {
    const run = runOf(unitStatus(this.#context.supervisor, unit));
    if (run === undefined || run === watch.replacedRun || run === watch.listeningRun) return;
    const { ports } = await serverOf(unit, this.#context);
    if (ports.length > 0) watch.listeningRun = run;
  }

  #observe(unit: string, watch: Watch): void {
    const { view, supervisor, machineId } = this.#context;
    const status = unitStatus(supervisor, unit);
    const run = runOf(status);
    const step = this.#stepOf(unit, status, watch);
    const nowMs = performance.now();

    if (run !== undefined && run !== watch.replacedRun) watch.firstSuccessor ??= run;
    const hasFailed = watch.firstSuccessor !== undefined && run !== watch.firstSuccessor;
    const isAwaited = switchOn(view, unit, machineId) !== undefined;
    watch.clock.observe({ step, isAwaited, hasFailed }, nowMs);
    const isServing = step === undefined;
    watch.untilMs = isServing ? Math.min(watch.untilMs, nowMs + PROBATION_MS) : watch.limitMs;

    const measurement = watch.clock.measurement();
    if (measurement === undefined || isDeepStrictEqual(measurement, watch.measurement)) return;
    const { refusedMs, refusingSinceMs, cause } = measurement;
    watch.measurement = measurement;
    watch.outage = { run: watch.replacedRun, revision: view.revision, refusedMs, cause };
    if (refusingSinceMs === undefined) return;
    watch.outage.refusingSince = Math.round(Date.now() - (nowMs - refusingSinceMs));
  }

  /** Returns undefined if a successor serves. */
  #stepOf(unit: string, status: UnitStatus | undefined, watch: Watch): Step | undefined {
    const run = runOf(status);
    if (run === watch.replacedRun || status?.active === "deactivating") return "stop";
    if (run === undefined) return "start";

    // Without a health check, it serves once it listens.
    const health = this.#options.health.stateOf(unit);
    const listens = run === watch.listeningRun;
    if (takesRequests({ health, awaitsPorts: health === undefined && !listens })) return undefined;
    return listens ? "check" : "start";
  }
}

/** Returns the `startedAt` of a unit that runs. */
function runOf(status: UnitStatus | undefined): number | undefined {
  const isUp = status?.active === "active" || status?.active === "reloading";
  return isUp ? status.startedAt : undefined;
}
