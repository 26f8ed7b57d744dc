import { addAbortListener, setMaxListeners } from "node:events";

/** An abort controller that also follows other signals until it is disposed of. */
export interface LinkedController extends Disposable {
  readonly signal: AbortSignal;
  abort(reason?: unknown): void;
}

/** Like `AbortSignal.any`, whose result stays in memory while it has a listener and a source lives. */
export function linkSignals(...parents: (AbortSignal | undefined)[]): LinkedController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  const follow = (): void => controller.abort(parents.find((parent) => parent?.aborted)?.reason);
  const links = new DisposableStack();
  for (const parent of parents) links.use(parent && addAbortListener(parent, follow));
  if (parents.some((parent) => parent?.aborted)) follow();
  return {
    signal: controller.signal,
    abort: (reason) => controller.abort(reason),
    [Symbol.dispose]: () => links.dispose(),
  };
}

/** Runs tasks concurrently. The first failure aborts the others and is thrown when all have ended. */
export async function runAll(
  signal: AbortSignal,
  start: (signal: AbortSignal) => readonly Promise<unknown>[],
): Promise<void> {
  using group = linkSignals(signal);
  await Promise.all(start(group.signal).map((task) => task.catch(group.abort)));
  group.signal.throwIfAborted();
}
