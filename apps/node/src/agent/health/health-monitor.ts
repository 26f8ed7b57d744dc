import { messageOf, sleep } from "@flotilla/internal";
import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { HealthCheck } from "@flotilla/units";
import type { Logger } from "pino";
import { limited } from "../../limited.js";
import { withOutput } from "./check-output.js";
import type { Openness } from "./client-ports.js";
import { FirstChecks } from "./first-checks.js";
import { describeCheck, probe, type RunInSandbox } from "./probe.js";
import { NO_PROBES, type ProbeLog, publishedStreak, withProbe } from "./probe-log.js";
import { firstStartPauseMs, type MonitoredHealth } from "./settings.js";

/**
 * `starting` until every kind of check has succeeded once. `unready` if the unit is live but should
 * get no traffic.
 */
export type HealthState = "starting" | "healthy" | "unready" | "unhealthy";

export interface HealthMonitorOptions {
  readonly supervisor: Pick<
    LocalSupervisor,
    "list" | "onChange" | "restart" | "exec" | "reportUnhealthy"
  >;
  /** The address at which units are probed, except containers that have their own. */
  readonly host: string;
  /** A private directory for the pipes that capture a failing check's output. */
  readonly pipes?: string;
  readonly settingsOf: (unit: string, status: UnitStatus) => MonitoredHealth | undefined;
  /** Tells whether a container in its first start listens for its clients. It must not reject. */
  readonly opennessOf: (unit: string) => Promise<Openness>;
  /**
   * Whether an adopted unit was healthy under the previous flotillad. If so, it starts out healthy.
   */
  readonly wasHealthy: (unit: string) => boolean;
  /** Called when a unit's health changes. */
  readonly onChange: (unit: string) => void;
  /** Called when a probe changes a unit's {@link publishedStreak}. */
  readonly onStreakChange?: (unit: string) => void;
  /**
   * Milliseconds that a unit must stay healthy before its restart count resets. Default: one
   * minute.
   */
  readonly stableMs?: number;
  readonly log: Logger;
}

/** An active unit and its probe results since it became active. */
interface Watched {
  readonly unit: string;
  readonly host: string;
  readonly settings: MonitoredHealth;
  readonly signal: AbortSignal;
  isLive: boolean;
  isReady: boolean;
  /** Whether the unit has ever been live and ready at the same time. */
  wasHealthy: boolean;
}

/** Restarts after which this machine gives the unit up, so that another machine can try. */
const RESTARTS_MAX = 3;
const STABLE_MS = 60_000;

/** Maximum probe interval until a check first succeeds, in milliseconds. */
const SOON_MS = 500;
/** While failures do not count, the interval grows from this with the unit's age. */
const FIRST_MS = 100;
const AGE_FRACTION = 1 / 8;
/** Slow probes must not take the CPU from the unit that they wait for. */
const PROBE_FACTOR = 3;

/**
 * Returns the pause before the next probe of a starting unit. Failures count from `graceMs`, and
 * probing faster after that would give the unit less time.
 */
export function startingIntervalMs(ageMs: number, graceMs: number, probeMs: number): number {
  if (ageMs >= graceMs) return SOON_MS;
  return Math.min(SOON_MS, Math.max(FIRST_MS, ageMs * AGE_FRACTION, probeMs * PROBE_FACTOR));
}

/**
 * Probes active units that have health checks. After too many consecutive failures, a unit is
 * marked unhealthy and restarted in place; its next success makes it healthy again. After repeated
 * restarts this machine gives the unit up, but keeps running it until it is rescheduled.
 */
export class HealthMonitor implements Disposable {
  readonly #options: HealthMonitorOptions;
  readonly #states = new Map<string, HealthState>();
  readonly #probes = new Map<string, ProbeLog>();
  readonly #watched = new Map<string, AbortController>();
  /** The longest pause before the first probe of each unit in its first start, in milliseconds. */
  readonly #firstPauses = new Map<string, number>();
  /** Restarts of each unit since its last long healthy period. */
  readonly #restarts = new Map<string, number>();
  /** The number of suspensions that each unit is under, and that have ended. */
  readonly #suspensions = new Map<string, { active: number; ended: number }>();
  readonly #stopListening: () => void;

  constructor(options: HealthMonitorOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
    for (const status of options.supervisor.list()) {
      this.#follow(status, options.wasHealthy(status.name));
    }
  }

  /** undefined for a unit that has no checks. */
  state(unit: string): HealthState | undefined {
    return this.#states.get(unit);
  }

  /** Returns the liveness probes of a unit's latest run, since this monitor has watched it. */
  probes(unit: string): ProbeLog {
    return this.#probes.get(unit) ?? NO_PROBES;
  }

  /** Says why a unit takes long to become healthy, if it is in its first start. */
  progress(unit: string): string | undefined {
    const ms = this.#firstPauses.get(unit);
    if (ms === undefined || this.state(unit) !== "starting") return undefined;
    return `first start on this data; the first health check runs once it listens, or after ${ms / 1_000} s`;
  }

  /** Whether the unit stays unhealthy despite repeated restarts. False once it recovers. */
  gaveUp(unit: string): boolean {
    return (this.#restarts.get(unit) ?? 0) > RESTARTS_MAX && this.state(unit) !== "healthy";
  }

  /**
   * Resets the restart count, after a long healthy period or a stop that the monitor did not cause.
   */
  resetRestarts(unit: string): void {
    const gaveUp = this.gaveUp(unit);
    this.#restarts.delete(unit);
    if (gaveUp) this.#options.onChange(unit);
  }

  /** Probes none of these units until the result is disposed of. A probe that fails meanwhile is repeated. */
  suspend(units: readonly string[]): Disposable {
    const counts = units.map((unit) => {
      const count = this.#suspensions.get(unit) ?? { active: 0, ended: 0 };
      this.#suspensions.set(unit, count);
      count.active++;
      return count;
    });
    return {
      [Symbol.dispose]() {
        for (const count of counts.splice(0)) {
          count.active--;
          count.ended++;
        }
      },
    };
  }

  /** Drops the state of an unloaded unit, so that a later unit of the same name starts afresh. */
  forget(unit: string): void {
    this.#watched.get(unit)?.abort();
    this.#watched.delete(unit);
    this.#states.delete(unit);
    this.#probes.delete(unit);
    this.#firstPauses.delete(unit);
    this.#restarts.delete(unit);
    this.#suspensions.delete(unit);
  }

  [Symbol.dispose](): void {
    this.#stopListening();
    for (const watch of this.#watched.values()) watch.abort();
  }

  #follow(status: UnitStatus, isHealthy = false): void {
    const { name, active } = status;
    const up = active === "active" || active === "reloading";
    const watch = this.#watched.get(name);
    // The probes begin after post_start, but proxies see the new process before that.
    if (active === "activating" && status.mainPid > 0 && this.#states.has(name)) this.#reset(name);
    if (up === (watch !== undefined)) return;
    this.#firstPauses.delete(name);
    if (watch !== undefined) {
      watch.abort();
      this.#watched.delete(name);
      return;
    }
    const settings = this.#options.settingsOf(name, status);
    if (settings === undefined) {
      // The image of a container may have had a check in an earlier run.
      this.#states.delete(name);
      return;
    }
    const abort = new AbortController();
    this.#watched.set(name, abort);
    if (settings.firstStart) this.#firstPauses.set(name, firstStartPauseMs(settings.firstStart, 0));
    if (isHealthy) this.#states.set(name, "healthy");
    else this.#reset(name);
    const { signal } = abort;
    const known = { isLive: isHealthy, isReady: isHealthy, wasHealthy: isHealthy };
    const host = status.address ?? this.#options.host;
    void this.#watch({ unit: name, host, settings, signal, ...known });
  }

  /** A new process has no health yet. Only the monitor's own restarts leave a unit unhealthy. */
  #reset(unit: string): void {
    this.#probes.delete(unit);
    const isRecovering = this.#restarts.has(unit) && this.#states.get(unit) === "unhealthy";
    if (!isRecovering) this.#states.set(unit, "starting");
  }

  async #watch(watched: Watched): Promise<void> {
    const { startup, startMs } = watched.settings;
    const countsFrom = performance.now() + startMs;
    const isAdopted = watched.wasHealthy;
    if (!isAdopted) await this.#untilStarted(watched);
    if (watched.signal.aborted) return;
    // A startup check has already used the grace period, so every failure counts from now on.
    const from = startup.length > 0 || isAdopted ? 0 : countsFrom;
    await Promise.all([this.#watchLiveness(watched, from), this.#watchReadiness(watched)]);
  }

  async #untilStarted(watched: Watched): Promise<void> {
    const { startup, startMs, intervalMs } = watched.settings;
    let endsAt = performance.now() + startMs;
    while (startup.length > 0 && !watched.signal.aborted) {
      const mayBeLast = performance.now() + SOON_MS >= endsAt;
      const reason = await this.#probe(startup, watched, mayBeLast);
      if (reason === undefined || watched.signal.aborted) return;
      if (mayBeLast && performance.now() >= endsAt) {
        endsAt = performance.now() + startMs;
        this.#restart(watched, `startup check ${reason}`);
      }
      await sleep(Math.min(intervalMs, SOON_MS), watched.signal);
    }
  }

  async #watchLiveness(watched: Watched, from: number): Promise<void> {
    const { liveness, intervalMs, firstStart, ...settings } = watched.settings;
    const { stableMs = STABLE_MS } = this.#options;
    let countsFrom = from;
    let failures = 0;
    let healthyFrom: number | undefined;
    const began = performance.now();
    let firstChecks =
      firstStart && !watched.isLive ? new FirstChecks(firstStart, began) : undefined;
    while (!watched.signal.aborted) {
      const kind = firstChecks && (await this.#untilFirstCheck(firstChecks, watched, began));
      if (watched.signal.aborted) return;

      const probedAt = performance.now();
      const counts = kind !== "early" && probedAt >= countsFrom;
      const isLast = counts && failures + 1 >= settings.failures;
      const startedAt = Date.now();
      const reason = await this.#probe(liveness, watched, isLast);
      if (watched.signal.aborted) return;

      const result = { startedAt, endedAt: Date.now(), hasPassed: reason === undefined };
      const before = this.probes(watched.unit);
      const probes = withProbe(before, result, counts);
      this.#probes.set(watched.unit, probes);
      if (publishedStreak(probes) !== publishedStreak(before)) {
        this.#options.onStreakChange?.(watched.unit);
      }

      if (reason === undefined) {
        failures = 0;
        countsFrom = 0;
        watched.isLive = true;
        this.#publish(watched);
        healthyFrom ??= performance.now();
        // Without a liveness check, the unit stays healthy permanently.
        if (liveness.length === 0 || performance.now() - healthyFrom >= stableMs) {
          this.resetRestarts(watched.unit);
        }
        if (liveness.length === 0) return;
      } else if (counts && ++failures >= settings.failures) {
        failures = 0;
        healthyFrom = undefined;
        if (settings.restarts === false) this.#report(watched, `liveness check ${reason}`);
        else this.#restart(watched, `liveness check ${reason}`);
      }
      // Probe a starting unit often, so that it is ready early. A unit that stays unhealthy is
      // probed at the normal interval.
      const settled = watched.isLive || (settings.restarts === false && this.#isUnhealthy(watched));
      const now = performance.now();
      if (settled) firstChecks = undefined;
      if (kind === "due") firstChecks?.endDueCheck(now);
      const graceMs = firstChecks ? Infinity : countsFrom - began;
      const soonMs = startingIntervalMs(now - began, graceMs, now - probedAt);
      const startingMs = Math.min(firstChecks?.untilDueMs(now) ?? intervalMs, soonMs);
      await sleep(settled ? intervalMs : startingMs, watched.signal);
    }
  }

  /** Watches the ports of a container in its first start until it may be checked, and returns why it may. */
  async #untilFirstCheck(
    checks: FirstChecks,
    { unit, signal }: Watched,
    beganMs: number,
  ): Promise<"due" | "early" | undefined> {
    while (!signal.aborted) {
      const lookedAt = performance.now();
      const openness = await this.#options.opennessOf(unit);
      const now = performance.now();
      checks.observe(openness, now);
      const kind = checks.next(now);
      if (kind !== undefined) return kind;

      const soonMs = startingIntervalMs(now - beganMs, Infinity, now - lookedAt);
      await sleep(Math.min(checks.untilDueMs(now), soonMs), signal);
    }
    return undefined;
  }

  async #watchReadiness(watched: Watched): Promise<void> {
    const { readiness, intervalMs, ...settings } = watched.settings;
    let failures = 0;
    while (!watched.signal.aborted) {
      const reason = await this.#probe(readiness, watched, failures + 1 === settings.failures);
      if (watched.signal.aborted) return;
      failures = reason === undefined ? 0 : failures + 1;
      const isReady = reason === undefined || (watched.isReady && failures < settings.failures);
      if (isReady !== watched.isReady) {
        const { log } = this.#options;
        if (!isReady)
          log.info(
            { unit: watched.unit, reason },
            "readiness check failed; removing the unit from service",
          );
        watched.isReady = isReady;
        this.#publish(watched);
      }
      if (readiness.length === 0) return;
      await sleep(isReady ? intervalMs : Math.min(intervalMs, SOON_MS), watched.signal);
    }
  }

  /** Like `#probeOnce`, but a failure counts only if the unit was not suspended at any time during it. */
  async #probe(
    checks: readonly HealthCheck[],
    watched: Watched,
    capture: boolean,
  ): Promise<string | undefined> {
    const { unit, signal } = watched;
    const count = () => this.#suspensions.get(unit) ?? { active: 0, ended: 0 };
    for (;;) {
      while (count().active > 0 && !signal.aborted) await sleep(FIRST_MS, signal);
      const { ended } = count();
      const reason = await this.#probeOnce(checks, watched, capture);
      const wasSuspended = count().active > 0 || count().ended !== ended;
      if (reason === undefined || !wasSuspended || signal.aborted) return reason;
    }
  }

  /**
   * Runs the checks concurrently. Returns the reason for one failure, or undefined. Capturing
   * output costs a process, so only a probe whose failure would be reported has `capture`.
   */
  async #probeOnce(
    checks: readonly HealthCheck[],
    watched: Watched,
    capture: boolean,
  ): Promise<string | undefined> {
    if (checks.length === 0) return undefined;
    const { supervisor, pipes } = this.#options;
    const { unit, host, signal, settings } = watched;
    const run: RunInSandbox = (command, limit) =>
      capture && pipes !== undefined
        ? withOutput(pipes, (to) =>
            supervisor.exec(unit, command, { ...to, signal: limit, killsChildren: true }),
          )
        : supervisor.exec(unit, command, { signal: limit, killsChildren: true });
    const limit = limited(signal, settings.timeoutMs);
    const answers = await Promise.all(checks.map((check) => probe(check, { host, run }, limit)));
    const failed = answers.findIndex((answer) => answer !== undefined);
    const check = checks[failed];
    return check && `${describeCheck(check)} failed: ${answers[failed]}`;
  }

  #isUnhealthy({ unit }: Watched): boolean {
    return this.#states.get(unit) === "unhealthy";
  }

  #report(watched: Watched, reason: string): void {
    const { unit } = watched;
    if (!this.#isUnhealthy(watched)) {
      this.#options.log.warn({ unit, reason }, "unhealthy");
      this.#options.supervisor.reportUnhealthy?.(unit, { reason, restarts: false });
    }
    watched.isLive = false;
    this.#set(unit, "unhealthy");
  }

  #restart(watched: Watched, reason: string): void {
    const { supervisor, log } = this.#options;
    const { unit } = watched;
    const restarts = (this.#restarts.get(unit) ?? 0) + 1;
    this.#restarts.set(unit, restarts);
    log.warn({ unit, reason, restarts }, "unit is unhealthy; restarting it");
    supervisor.reportUnhealthy?.(unit, { reason, restarts: true });
    watched.isLive = false;
    this.#set(unit, "unhealthy");
    if (restarts === RESTARTS_MAX + 1) this.#options.onChange(unit);
    supervisor.restart(unit).catch((error: unknown) => {
      log.warn({ unit, reason: messageOf(error) }, "cannot restart the unhealthy unit");
    });
  }

  #publish(watched: Watched): void {
    const { unit, isLive, isReady } = watched;
    if (!isLive) return;
    watched.wasHealthy ||= isReady;
    this.#set(unit, isReady ? "healthy" : watched.wasHealthy ? "unready" : "starting");
  }

  #set(unit: string, state: HealthState): void {
    if (this.#states.get(unit) === state) return;
    this.#states.set(unit, state);
    this.#options.onChange(unit);
  }
}
