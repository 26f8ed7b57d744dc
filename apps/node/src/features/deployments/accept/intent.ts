import type { ServicePlan } from "@flotilla/client";
import type { ProjectSpec } from "../../projects/index.js";
import { FORCED } from "../plan/compare-service.js";
import type { Target } from "../plan/plan-up.js";
import type { Program } from "../plan/program.js";
import type { ProjectState } from "../plan/project-state.js";
import { isChange, servicesOfTasks } from "../queue/open-failures.js";
import type { Intent } from "../records.js";

/** Summarises what an `up` asks for. That decides which failures its outcome opens or closes. */
export function intentOf(
  request: Target,
  program: Program,
  state: ProjectState,
  applied: ProjectSpec,
): Intent {
  const changes = program.plan.services.filter(
    (plan) => isChange(plan) && plan.changed[0] !== FORCED,
  );
  const newVersions = changes.filter(isNewVersion).map(({ service }) => service);
  const isAwaited = (request.until ?? "ready") === "ready";

  // With --no-recreate, an `up` succeeds without trying the version in the files.
  const keepsVersions = request.services.some(({ recreate }) => recreate === "never");
  const services = keepsVersions ? newVersions : servicesOfTasks(program.tasks);
  const defaults = defaultServices(request, state, applied);
  // A request that can retire services has all the others, also those that need no task.
  const hasDefaults =
    request.retire !== undefined || defaults.every((name) => services.includes(name));

  return {
    change: greatestChange(changes),
    services,
    isWholeProject: hasDefaults && !keepsVersions,
    unawaited: isAwaited ? [] : newVersions,
  };
}

function isNewVersion({ action }: ServicePlan): boolean {
  return action !== "scale" && action !== "remove";
}

function greatestChange(changes: readonly ServicePlan[]): Intent["change"] {
  if (changes.length === 0) return "none";
  return changes.some(isNewVersion) ? "versions" : "replicas";
}

/** Returns the services that an `up` deploys if it names none. */
function defaultServices(
  { declared }: Target,
  { units }: ProjectState,
  applied: ProjectSpec,
): string[] {
  if (declared !== undefined) {
    return declared.filter(({ profiles }) => profiles?.length === 0).map(({ service }) => service);
  }

  // The client does not list its services. Take the launched ones that have no known profile.
  const launched = units
    .filter(({ role, desired }) => role === "container" && desired === "launched")
    .map(({ service }) => service);
  return applied.services
    .filter(({ service, profiles = [] }) => profiles.length === 0 && launched.includes(service))
    .map(({ service }) => service);
}
