import { type ContainerHealthCheck, healthCommand } from "@flotilla/supervisor";
import type { HealthSettings } from "@flotilla/units";

/** The checks of a unit, as the monitor runs them. */
export interface MonitoredHealth extends HealthSettings {
  /** If false, an unhealthy unit is reported and withdrawn from discovery, but keeps running. */
  readonly restarts?: boolean;
}

/** Chooses a unit's checks. [X-Health] replaces the health check of its container. */
export function healthSettings(
  own: HealthSettings | undefined,
  container: ContainerHealthCheck | undefined,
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
  };
}
