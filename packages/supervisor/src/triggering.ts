import { uptime } from "node:os";
import type { Clock } from "./clock.js";
import type { JobRequests } from "./jobs/requests.js";
import type { LoadedUnits } from "./loaded-units.js";
import type { SupervisorOptions } from "./options.js";
import type { ServedConnections } from "./socket/served-connections.js";
import { causeVariables } from "./start-cause.js";
import { ClockWatch } from "./timer/clock-watch.js";
import type { Triggering } from "./unit.js";

/** Creates the interface through which triggering units query and start other units. */
export function createTriggering(
  options: SupervisorOptions,
  clock: Clock,
  units: LoadedUnits,
  jobs: JobRequests,
  served: ServedConnections,
): Triggering {
  return {
    directory: options.directory,
    startedAt: clock.steady(),
    bootedAt: clock.steady() - uptime() * 1000,
    clockWatch: new ClockWatch(clock, { hasOwnZone: options.environment?.["TZ"] !== undefined }),
    random: options.random ?? Math.random,
    isLoaded: (name) => units.canStart(name),
    activeOf: (name) => units.managed(name)?.active,
    subOf: (name) => units.managed(name)?.state.sub,
    hasJob: (name) => jobs.has(name),
    timesOf: (name) => units.get(name)?.times ?? {},
    listenersOf: (service) => served.connectionOf(service) ?? units.listenersOf(service),
    causeOf: (service) => causeVariables(service, units),
    madeOf: (template) => units.madeOf(template),
    serve: (template, instance, connection) => void served.serve(template, instance, connection),
    willRest: (service) =>
      Promise.all(units.triggersOf(service).map((unit) => unit.triggeredWillRest())),
    start: (name, by, ended) => jobs.submitForUnit("start", name, `triggered by ${by}`, { ended }),
    stop: (name, by, ended) => jobs.submitForUnit("stop", name, `idle timeout of ${by}`, { ended }),
  };
}
