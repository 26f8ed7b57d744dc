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
