import { awaitCleanup } from "@flotilla/deploy/internal/light";
import { Exit } from "../errors.js";

/** The shell's exit code for SIGINT. */
const SIGINT_EXIT = 130;

/** Until it is disposed, SIGINT and SIGTERM first run `action`, and then end the process as usual. */
export function onInterrupt(action: () => unknown): Disposable {
  const signals = ["SIGINT", "SIGTERM"] as const;
  const dispose = (): void => {
    for (const signal of signals) process.off(signal, handle);
  };
  async function handle(signal: NodeJS.Signals): Promise<void> {
    dispose();
    await action();
    process.kill(process.pid, signal);
  }
  for (const signal of signals) process.on(signal, handle);
  return { [Symbol.dispose]: dispose };
}

/** Runs `work` with a signal that SIGINT and SIGTERM abort. They end the process once it has cleaned up, or after a few seconds. */
export async function interruptibly<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interrupted = new AbortController();
  const result = awaitCleanup(work(interrupted.signal), interrupted.signal);
  using _interruption = onInterrupt(() => {
    // The reason prints nothing, in case the process survives its signal, as the first of a container does.
    interrupted.abort(new Exit(SIGINT_EXIT));
    return result.catch(() => undefined);
  });
  return await result.finally(() => interrupted.signal.throwIfAborted());
}
