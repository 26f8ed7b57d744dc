import { setMaxListeners } from "node:events";

/** An abort controller that also follows other signals until it is unlinked. */
export interface LinkedController {
  readonly signal: AbortSignal;
  abort(reason?: unknown): void;
  unlink(): void;
}

/** Like `AbortSignal.any`, whose result stays in memory while it has a listener and a source lives. */
export function linkSignals(...parents: (AbortSignal | undefined)[]): LinkedController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  const follow = (): void => controller.abort(parents.find((parent) => parent?.aborted)?.reason);
  for (const parent of parents) parent?.addEventListener("abort", follow);
  if (parents.some((parent) => parent?.aborted)) follow();
  return {
    signal: controller.signal,
    abort: (reason) => controller.abort(reason),
    unlink() {
      for (const parent of parents) parent?.removeEventListener("abort", follow);
    },
  };
}

/** Runs tasks concurrently. The first failure aborts the others and is thrown when all have ended. */
export async function runAll(
  signal: AbortSignal,
  start: (signal: AbortSignal) => readonly Promise<unknown>[],
): Promise<void> {
  const group = linkSignals(signal);
  await Promise.all(start(group.signal).map((task) => task.catch(group.abort)));
  group.unlink();
  group.signal.throwIfAborted();
}
