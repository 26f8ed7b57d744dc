import type { DeploymentPlan, UpRequest } from "@flotilla/client";
import { deploymentsOf } from "../project/pods.js";
import type { ReadProject } from "./read-project.js";

/**
 * Returns the request with the completed `pre_start` hooks that must run again, or undefined if there are
 * none. As under Docker Compose, these are the hooks of a service that keeps none of its running containers.
 */
export function withDueHooks(
  request: UpRequest,
  { services: rows }: DeploymentPlan,
  { project, services }: ReadProject,
): UpRequest | undefined {
  const changed = new Set(rows.filter(startsAnew).map(({ service }) => service));
  const starting = deploymentsOf(services)
    .filter(({ service }) => changed.has(service))
    .flatMap((deployment) => deployment.members ?? [deployment])
    // If one hook of a service runs, all of them do.
    .map(({ service }) => project.services[service]?.hook?.service ?? service);
  const resting = rows.filter(({ action }) => action === "none").map(({ service }) => service);
  const due = services
    .filter(({ service, instances }) => resting.includes(service) && instances.length > 0)
    .filter(({ service }) => starting.includes(project.services[service]?.hook?.service ?? ""))
    .map(({ unit }) => unit);
  if (due.length === 0 || request.until === "created") return undefined;

  const wanted = request.services.map((one) =>
    due.includes(one.unit) ? { ...one, rerun: true } : one,
  );
  return { ...request, services: wanted };
}

/** Tells whether each container that a service has afterwards is new, or has been at rest. */
function startsAnew({
  action,
  inPlace,
  instances,
  add,
  start,
}: DeploymentPlan["services"][number]): boolean {
  if ((action === "update" || action === "replace") && !inPlace) return true;
  return (
    instances.length > 0 && instances.every((name) => add.includes(name) || start.includes(name))
  );
}
