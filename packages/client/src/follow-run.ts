import { setTimeout as sleep } from "node:timers/promises";
import type { PostReattach, PostRun, RunProgress, RunResult } from "./api/images.js";
import { ClientError } from "./errors.js";

/** The time for which a client tries to reach a run again. Its machine keeps it a little longer. */
const RECONNECT_MS = 90_000;
const PAUSE_MS = 500;

interface RunOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((event: RunProgress) => Promise<void> | void) | undefined;
}

/** The requests that stream a run. */
export interface RunRequests<Options> {
  start(options: Options): Promise<RunResult>;
  reattach(unit: string, position: PostReattach, options: Options): Promise<RunResult>;
}

/** Starts a run, and follows it to its end. If its manager fails, another one continues the stream. */
export async function followRun<Options extends RunOptions>(
  { remove }: PostRun,
  given: Options | undefined,
  requests: RunRequests<Options>,
): Promise<RunResult> {
  let unit = "";
  let isAttached = false;
  let received = 0;
  let deadline: number | undefined;
  const onProgress = async (event: RunProgress): Promise<void> => {
    if (event.type === "created") unit = event.unit;
    if (event.type === "attached") isAttached = true;
    if (event.type === "data") received++;
    deadline = undefined;
    await given?.onProgress?.(event);
  };
  const options = { ...given, onProgress } as Options;

  try {
    return await requests.start(options);
  } catch (error) {
    if (!isAttached || !isConnectionLost(error) || options.signal?.aborted) throw error;
  }

  for (;;) {
    try {
      return await requests.reattach(unit, { received, ...(remove && { remove }) }, options);
    } catch (error) {
      if (!ClientError.is(error) || options.signal?.aborted) throw error;
      deadline ??= performance.now() + RECONNECT_MS;
      const isPassing = isConnectionLost(error) || error.code === "store-unavailable";
      if (!isPassing || performance.now() > deadline) throw unknownResult(unit, error);
    }
    await sleep(PAUSE_MS, undefined, options.signal && { signal: options.signal });
  }
}

/** Tells whether a request has failed because a manager, or the way to it, has gone. */
export function isConnectionLost(error: unknown): boolean {
  return (
    ClientError.is(error) &&
    ["unreachable", "uncertain", "machine-unreachable"].includes(error.code)
  );
}

function unknownResult(unit: string, cause: ClientError): ClientError {
  const message = `lost the connection to ${unit}, and cannot get its result: ${cause.message}`;
  return new ClientError("uncertain", message, {
    hint: `it may have finished, or may still run: flotilla status ${unit} shows which`,
    cause,
  });
}
