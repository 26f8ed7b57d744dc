import type { ContainerHealthCheck } from "@flotilla/supervisor";
import { healthCommand } from "@flotilla/supervisor/internal";
import type { HealthSettings } from "@flotilla/units";

/** The checks of a unit, as the monitor runs them. */
export interface MonitoredHealth extends HealthSettings {
  /** If false, an unhealthy unit is reported and withdrawn from discovery, but keeps running. */
  readonly restarts?: boolean;
  /** Until the container serves, the check runs no earlier and no more often than in Docker. */
  readonly firstStart?: FirstStartTiming;
}

/** Docker's pauses before each probe of a first start, in milliseconds. */
export interface FirstStartTiming {
  readonly startPeriodMs: number;
  /** During the start period. */
  readonly startIntervalMs: number;
  /** After the start period. */
  readonly intervalMs: number;
}

/** The time limit of `up` cannot allow for an interval that only the image has. */
const IMAGE_INTERVAL_MS_MAX = 120_000;

/** Returns the pause before the next probe of a first start. */
export function firstStartPauseMs(timing: FirstStartTiming, ageMs: number): number {
  return ageMs < timing.startPeriodMs ? timing.startIntervalMs : timing.intervalMs;
}

/**
 * Chooses a unit's checks. [X-Health] replaces the health check of its container. `firstStart` is
 * given if the container's image has not been healthy on its data yet.
 */
export function healthSettings(
  own: HealthSettings | undefined,
  container: ContainerHealthCheck | undefined,
  firstStart?: { readonly startIntervalMs: number; readonly hasOwnInterval: boolean },
): MonitoredHealth | undefined {
  if (own !== undefined || container === undefined) return own;
  const { intervalMs, timeoutMs, startPeriodMs, retries, restarts } = container;
  return {
    startup: [],
    liveness: [{ type: "exec", command: healthCommand(container) }],
    readiness: [],
    intervalMs,
    timeoutMs,
    failures: retries,
    // A starting unit is probed more often than the image expects, so count the time that Docker
    // would give it and not the probes.
    startMs: startPeriodMs + intervalMs * retries,
    restarts,
    ...(firstStart && {
      startMs: startPeriodMs,
      firstStart: {
        startPeriodMs,
        startIntervalMs: firstStart.startIntervalMs,
        intervalMs: Math.min(
          intervalMs,
          firstStart.hasOwnInterval ? Infinity : IMAGE_INTERVAL_MS_MAX,
        ),
      },
    }),
  };
}
