import type { LoadedUnits } from "./loaded-units.js";
import { exitVariables } from "./service/exit-status.js";

/**
 * Returns the variables for a start's cause (systemd.exec(5), "$TRIGGER_UNIT", "$MONITOR_UNIT").
 */
export function causeVariables(service: string, units: LoadedUnits): Record<string, string> {
  const triggers = units.triggersOf(service).map((unit) => unit.causeVariables);
  return Object.assign({}, ...triggers, monitored(service, units));
}

/**
 * Returns the $MONITOR_… variables for the unit that names `service` in OnFailure= or OnSuccess=.
 * There are none unless exactly one unit does so, and it is a service with an invocation ID.
 */
function monitored(service: string, units: LoadedUnits): Record<string, string> {
  const graph = units.dependencies;
  const watched = new Set([
    ...graph.get(service, "onFailureOf"),
    ...graph.get(service, "onSuccessOf"),
  ]);
  const [name = "", ...others] = watched;
  const state = units.managed(name)?.state;
  if (!name.endsWith(".service") || others.length > 0 || !state?.invocationId) return {};
  const { EXIT_CODE, EXIT_STATUS } = state.exit ? exitVariables(state.exit) : {};
  return {
    MONITOR_UNIT: name,
    MONITOR_SERVICE_RESULT: state.result,
    MONITOR_INVOCATION_ID: state.invocationId,
    ...(EXIT_CODE !== undefined && { MONITOR_EXIT_CODE: EXIT_CODE }),
    ...(EXIT_STATUS !== undefined && { MONITOR_EXIT_STATUS: EXIT_STATUS }),
  };
}
