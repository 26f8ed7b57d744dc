/**
 * Tracks the failed `up`s that the user has not dealt with yet.
 *
 * An `up` that does not succeed opens a failure for each service that it did not bring up. The
 * failure stays open until the user deploys that service, changes the whole project or rolls back.
 * An automatic update that undoes itself leaves no failure. A verdict cannot take the place of
 * this: an `up` that fails in its build has no version.
 * Meanwhile a plain rollback undoes only the failed `up`s: see rollback/choose-revision.ts.
 *
 * Only a few deployments are kept, so each record has the failures that were open when it began.
 */
import { isOneOf } from "@flotilla/internal";
import type { DeploymentRecord, FailureKind, Intent, TaskRecord } from "../records.js";

/** The open failures of a project, by service. */
export type OpenFailures = ReadonlyMap<string, FailureKind>;

/** Stands for the services of an `up` that failed before it reached or named any. */
export const UNKNOWN_SERVICES = "*";

/** Returns the failures that are open after these deployments. An active `up` counts as cancelled. */
export function openFailures(oldestFirst: readonly DeploymentRecord[]): OpenFailures {
  let failures: OpenFailures = new Map();
  let beforeLastUp = failures;
  for (const record of oldestFirst) {
    if (record.failuresBefore) failures = new Map(Object.entries(record.failuresBefore));

    const hasSucceeded = record.phase === "done";
    if (record.action === "up") {
      beforeLastUp = failures;
      failures = hasSucceeded
        ? afterSuccessfulUp(failures, record)
        : afterFailedUp(failures, record);
    } else if (record.action === "rollback" && hasSucceeded) {
      // An unattended rollback directly follows its automatic update, and undoes only that.
      failures = record.isUnattended ? beforeLastUp : new Map();
    }
  }
  return failures;
}

/** Returns the services that tasks deploy. The task of a pod's unit only borrows its owner's name. */
export function servicesOfTasks(tasks: readonly Pick<TaskRecord, "service" | "unit">[]): string[] {
  return tasks
    .filter(({ service, unit }) => service !== "" && unit === undefined)
    .map(({ service }) => service);
}

/** Tells whether a planned action changes a service, and does not only start or restart it. */
export function isChange({ action }: Pick<TaskRecord, "action">): boolean {
  return !isOneOf(action, ["none", "start", "restart"]);
}

function afterSuccessfulUp(before: OpenFailures, record: DeploymentRecord): OpenFailures {
  const { intent } = record;
  if (intent === undefined) return before;
  const failures = new Map(before);
  for (const [service, kind] of before) {
    // An automatic update must not change what the user's next rollback means.
    const mayClose = !record.isUnattended || kind === "auto-update";
    if (mayClose && supersedes(intent, service)) failures.delete(service);
  }
  for (const service of intent.unawaited) {
    if (!failures.has(service)) failures.set(service, "unawaited");
  }
  return failures;
}

/** Tells whether a successful `up` takes the place of the one that has failed for a service. */
function supersedes({ change, services, isWholeProject }: Intent, service: string): boolean {
  if (service === UNKNOWN_SERVICES) return isWholeProject;
  return services.includes(service) || (isWholeProject && change !== "none");
}

function afterFailedUp(before: OpenFailures, record: DeploymentRecord): OpenFailures {
  const { tasks = [], prepares = [] } = record;
  const hasBegun = tasks.some(({ service, state }) => service !== "" && state !== "skipped");
  if (record.isUnattended && record.phase === "failed" && !hasBegun) return before;

  const unfinished = tasks.filter(
    (task) => task.failure !== undefined || (task.state !== "done" && isChange(task)),
  );
  const services = record.tasks ? servicesOfTasks(unfinished) : [...prepares];
  if (services.length === 0) services.push(UNKNOWN_SERVICES);

  const kind = failureKindOf(record);
  const failures = new Map(before);
  for (const service of services) {
    if (before.get(service) !== "failed") failures.set(service, kind);
  }
  return failures;
}

function failureKindOf(record: DeploymentRecord): FailureKind {
  if (record.isUnattended) return "auto-update";
  return record.tasks === undefined ? "unsubmitted" : "failed";
}
