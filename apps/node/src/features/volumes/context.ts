import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The parts of the daemon that volumes depend on. */
export interface VolumeContext {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly machineId: string;
  readonly log: Logger;
}

/** Returns the error for a request that the state of a volume does not allow. */
export function conflict(message: string, hint: string): NodeError {
  return new NodeError("volume-conflict", message, { hint });
}

/** Returns the result of a decision, or its refusal. */
export function attempt<T>(decide: () => T): T | NodeError {
  try {
    return decide();
  } catch (error) {
    if (NodeError.is(error)) return error;
    throw error;
  }
}

/** Checked this often besides, for conditions that are not part of the view. */
const RECHECK_MS = 250;

/** Resolves once `isMet` returns true, and rejects if the signal aborts. */
export async function waitUntil(
  view: ClusterView,
  signal: AbortSignal,
  isMet: () => boolean,
): Promise<void> {
  let wake = (): void => undefined;
  const stop = view.onChange(() => wake());
  const timer = setInterval(() => wake(), RECHECK_MS);
  try {
    for (signal.throwIfAborted(); !isMet(); signal.throwIfAborted()) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  } finally {
    stop();
    clearInterval(timer);
  }
}
