import { hasFixedAddress } from "./addresses.js";
import { replicasOf, type ServiceContext, sortedEntries, useAddition } from "./context.js";
import { unitStem } from "./names.js";
import { needsOwnMachine } from "./placement.js";
import { durationMs } from "./process.js";
import type { ServiceDependency, UpdatePolicy } from "./types.js";

const STATES = {
  service_started: "started",
  service_healthy: "healthy",
  service_completed_successfully: "completed",
} as const;

/** How long a replica must stay up during an update, unless `monitor` says otherwise. */
const MONITOR_MS = 2_000;
const DEADLINE_MS = 300_000;
const JOB_DEADLINE_MS = 3_600_000;

/** Converts `healthcheck`. As in Docker, a failing check does not restart the container. */
export function writeHealth({ service, mode, dialect, unit }: ServiceContext): void {
  const { healthcheck = {} } = service;
  const { test, disable, retries } = healthcheck;
  if (disable || test?.[0] === "NONE") {
    unit.raw("Container.HealthCmd", "none");
    return;
  }
  if (mode === "job") {
    if (test) unit.ignore(["healthcheck"], "a job is judged by its exit code");
    return;
  }
  if (test?.length) unit.json("Container.HealthCmd", test, ["healthcheck", "test"]);
  const times = { Interval: "interval", Timeout: "timeout", StartPeriod: "start_period" } as const;
  for (const [key, from] of Object.entries(times)) {
    if (durationMs(healthcheck[from]) === 0) continue;
    unit.plain(`Container.Health${key}`, healthcheck[from], ["healthcheck", from]);
  }
  if (retries) unit.raw("Container.HealthRetries", retries, ["healthcheck", "retries"]);
  const startIntervalMs = durationMs(healthcheck.start_interval);
  if (startIntervalMs > 0 && dialect.format >= 3) {
    // Quadlet has no such key.
    const label = `flotilla.start-interval-ms=${startIntervalMs}`;
    unit.raw("Container.Label", label, ["healthcheck", "start_interval"]);
  }
}

/** Converts `restart` and `deploy.restart_policy`, which takes precedence. */
export function writeRestart(context: ServiceContext): void {
  const { service, mode, unit } = context;
  const policy = service.deploy?.restart_policy;
  const path = policy ? ["deploy", "restart_policy"] : ["restart"];
  const [condition = "", count] = policy
    ? [policy.condition ?? "any", policy.max_attempts]
    : (service.restart ?? "no").split(":");
  if (mode === "job") unit.raw("Service.Type", "oneshot");
  if (condition === "no" || condition === "none") {
    // A job is never resumed, and a service without a policy always is.
    const isStated = policy !== undefined || service.restart !== undefined;
    const isService = mode !== "job";
    if (isStated && isService && useAddition(context, "no-restart"))
      unit.raw("Service.Restart", "no");
    return;
  }
  const attempts = Number(count ?? 0);
  if (!/^(any|always|unless-stopped|on-failure)$/.test(condition) || !Number.isInteger(attempts)) {
    const hint = "use no, always, unless-stopped or on-failure[:N]";
    unit.refuse(path, "this restart policy is not valid", hint);
    return;
  }
  const isAlways = condition !== "on-failure" && mode !== "job";
  unit.raw("Service.Restart", isAlways ? "always" : "on-failure");
  if (policy?.delay !== undefined) unit.raw("Service.RestartSec", `${durationMs(policy.delay)}ms`);
  else {
    unit.raw("Service.RestartSec", "500ms");
    unit.raw("Service.RestartSteps", 5);
    unit.raw("Service.RestartMaxDelaySec", "15s");
  }
  if (attempts <= 0) unit.raw("Unit.StartLimitIntervalSec", 0);
  else {
    const window = durationMs(policy?.window);
    unit.raw("Unit.StartLimitIntervalSec", window > 0 ? `${window}ms` : "infinity");
    unit.raw("Unit.StartLimitBurst", attempts + 1, path);
  }
}

/** Converts `depends_on` to WaitFor=, which also applies after a failover or a reboot. */
export function writeDependencies({ project, service, unit }: ServiceContext): ServiceDependency[] {
  const dependencies: ServiceDependency[] = [];
  for (const [name, { condition, required, restart = false }] of sortedEntries(
    service.depends_on,
  )) {
    const other = project.services[name];
    // A service that is scaled up from 0 must not start without its hooks.
    if (other !== undefined && replicasOf(other) === 0 && !other.hook) continue;
    const state = STATES[condition];
    if (state === "completed" && other?.deploy?.mode === "global") {
      unit.refuse(
        ["depends_on", name],
        "a global service cannot be a job",
        "remove its deploy.mode",
      );
    }
    const value = `${unitStem(project, name)}.service ${state}${required ? "" : " optional"}`;
    unit.plain("X-Flotilla.WaitFor", value, ["depends_on", name]);
    if (other !== undefined) dependencies.push({ service: name, state, required, restart });
  }
  return dependencies;
}

/** Converts `deploy.update_config`. Call it after the mounts are written. */
export function updatePolicy(context: ServiceContext): UpdatePolicy {
  const { service, mode, replicas, unit } = context;
  const config = service.deploy?.update_config ?? {};
  const { parallelism = 1, failure_action: action = "rollback", order } = config;
  const path = (key: string): string[] => ["deploy", "update_config", key];
  if (action !== "rollback" && action !== "pause") {
    unit.refuse(path("failure_action"), `${action} is not supported`, "use rollback or pause");
  }
  if (config.max_failure_ratio) {
    unit.ignore(path("max_failure_ratio"), "the first failed replica stops an update");
  }
  const writes = (service.volumes ?? []).some(({ source, read_only }) => source && !read_only);
  const isNamed = service.container_name !== undefined;
  const isExclusive = writes || isNamed || needsOwnMachine(context) || hasFixedAddress(service);
  const canSurge = mode === "replicated" && !isExclusive;
  if (order === "start-first" && !canSurge) {
    unit.warn(
      path("order"),
      "ignored: another replica would share a name, volume, port, address or machine",
      "harmless",
    );
  }
  const monitorMs = config.monitor === undefined ? MONITOR_MS : durationMs(config.monitor);
  const healthyMs = Math.max(monitorMs, durationMs(config.delay));
  const { start_period: start, interval, retries = 3 } = service.healthcheck ?? {};
  const checksMs = durationMs(start) + durationMs(interval) * retries;
  const isJob = mode === "job";
  const leastMs = service.post_start?.length ? JOB_DEADLINE_MS : DEADLINE_MS;
  return {
    atOnce: parallelism === 0 || isJob ? Math.max(1, replicas) : parallelism,
    // A job counts as updated when it has finished, however soon that is.
    healthyMs: isJob ? JOB_DEADLINE_MS : healthyMs,
    deadlineMs: isJob ? JOB_DEADLINE_MS : Math.max(leastMs, checksMs) + healthyMs,
    revert: action === "rollback",
    surge: order === "start-first" && canSurge,
  };
}
