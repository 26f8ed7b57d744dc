import { setMaxListeners } from "node:events";
import type { Client } from "@flotilla/client";
import { Consent } from "@flotilla/client/internal";
import { abortable } from "@flotilla/internal";
import { awaitCleanup } from "./await-cleanup.js";
import type { DeployContext, UpContext } from "./context.js";
import type { DeployEvent } from "./events.js";
import type { ConsentOptions, DeployOptions, ObserveOptions } from "./options.js";

/**
 * Runs `work` with a context that passes its events to the caller. An error of the caller's handler aborts
 * the work. An aborted call rejects with the reason, whichever error the interrupted step has made of it.
 */
export async function observe<T>(
  api: Client,
  options: ObserveOptions & ConsentOptions & Pick<DeployOptions, "environment" | "isTracked">,
  work: (context: UpContext) => Promise<T>,
): Promise<T> {
  const handlerFailed = new AbortController();
  const signal = AbortSignal.any([options.signal ?? [], handlerFailed.signal].flat());
  // Each pending event listens to it, and Node would print a warning at the eleventh.
  setMaxListeners(0, signal);
  async function report(event: DeployEvent): Promise<void> {
    if (signal.aborted) return;
    try {
      await abortable(Promise.resolve(options.onEvent?.(event)), signal);
    } catch (error) {
      handlerFailed.abort(error);
    }
  }
  const warn: DeployContext["warn"] = (warning) => void report({ type: "warning", ...warning });

  signal.throwIfAborted();
  try {
    const { accept, confirm, environment = {}, isTracked, signal: callerSignal } = options;
    const consent = new Consent({ accept, ask: confirm });
    const context = { api, signal, callerSignal, consent, environment, isTracked, report, warn };
    return await awaitCleanup(work(context), signal);
  } finally {
    signal.throwIfAborted();
  }
}
