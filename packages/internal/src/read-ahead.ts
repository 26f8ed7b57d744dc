/**
 * Marks a request that is sent before its result is needed, to save a round trip. Its error is thrown
 * where it is awaited. If the command never gets there, the error does not end the process.
 */
export function readAhead<T>(request: Promise<T>): Promise<T> {
  request.catch(() => undefined);
  return request;
}
