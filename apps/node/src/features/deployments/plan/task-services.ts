import { isOneOf } from "@flotilla/internal";
import type { TaskRecord } from "../records.js";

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
