/**
 * Reports the errors of work that no caller waits for. Each is logged, and one that repeats is a finding
 * of `flotilla doctor` until the work succeeds. `PassLoop` and `Attempts` do this by themselves.
 */
import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { NodeError } from "./errors.js";
import type { TaskCode, TaskFailures } from "./task-failures.js";

const FAILURES = Symbol("task failures");

/** Takes the outcome of each attempt at one piece of background work. */
export interface BackgroundTask {
  readonly succeeded: () => void;
  readonly failed: (error: unknown) => void;
  /** Reports the outcome of an attempt. Never rejects. */
  readonly watch: (attempt: Promise<unknown>) => Promise<void>;
}

/**
 * Makes the tasks of a logger report to `failures`. Its children inherit that, so every part of the
 * daemon that can log an error can also report it.
 */
export function reportingTo(failures: TaskFailures, log: Logger): Logger {
  return Object.assign(log, { [FAILURES]: failures });
}

/**
 * Returns the reporter of a task. The description follows "cannot", as in "record the history". It
 * identifies the task, so the result need not be kept.
 */
export function backgroundTask(
  log: Logger,
  description: string,
  code: TaskCode = "task-failing",
): BackgroundTask {
  const failures = (log as { readonly [FAILURES]?: TaskFailures })[FAILURES];
  const succeeded = (): void => failures?.clear(description);

  function failed(error: unknown): void {
    const reason = messageOf(error);
    const hint = NodeError.is(error) ? error.hint : undefined;
    const isNews = failures?.add(description, code, reason) ?? true;
    if (isNews) log.warn({ reason, hint }, `cannot ${description}`);
  }

  return { succeeded, failed, watch: (attempt) => attempt.then(succeeded, failed) };
}

/** Returns the `onTaskOutcome` option that makes a library's background work count as the daemon's. */
export function libraryTasks(log: Logger): (description: string, error: unknown) => void {
  return (description, error) => {
    const task = backgroundTask(log, description);
    if (error === undefined) task.succeeded();
    else task.failed(error);
  };
}
