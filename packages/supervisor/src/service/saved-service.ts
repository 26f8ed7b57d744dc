import { isForeignState, runningState } from "../adoption/foreign-state.js";
import { type Clock, momentOf } from "../clock.js";
import type { ImageSettings } from "../container/image-settings.js";
import type { SavedActivation } from "./activation.js";
import type { SavedMachine } from "./machine-state.js";

/** The saved state that a successor needs to adopt a service. */
export interface SavedService {
  /** Absent in format 1. */
  readonly version?: number;
  /** The unit file that the service runs with. */
  readonly content: string;
  readonly machine: SavedMachine;
  readonly activation?: SavedActivation;
  readonly container?: ImageSettings;
}

/** Reads a predecessor's state. If its format is unknown, only the service's processes are taken from it. */
export function readSavedService(
  given: unknown,
  initial: SavedMachine,
  clock: Clock,
): Omit<SavedService, "content"> {
  if (!isForeignState(given)) return given as SavedService;
  return { machine: runningState(initial, given, momentOf(clock)) };
}
