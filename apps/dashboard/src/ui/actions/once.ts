/** Calls `load`, unless an earlier call has succeeded. It then resolves to the result of that one. */
export type Once = <T>(load: () => Promise<T>) => Promise<T>;

/** Returns a {@link Once} for one value. Concurrent calls share one load. */
export function createOnce(): Once {
  let result: Promise<unknown> | undefined;
  return <T>(load: () => Promise<T>): Promise<T> => {
    result ??= load().catch((error: unknown) => {
      result = undefined;
      throw error;
    });
    return result as Promise<T>;
  };
}
