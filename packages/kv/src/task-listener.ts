/**
 * Receives the outcome of each attempt at background work. `task` follows "cannot", as in "compact the
 * history". `error` is undefined after a success.
 */
export type TaskListener = (task: string, error: unknown) => void;

/** Passes the outcome of an attempt to a listener, if there is one. Resolves even if the attempt fails. */
export function reportOutcome(
  listener: TaskListener | undefined,
  task: string,
  attempt: Promise<unknown>,
): Promise<void> {
  return attempt.then(
    () => listener?.(task, undefined),
    (error: unknown) => listener?.(task, error),
  );
}
