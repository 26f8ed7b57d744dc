// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { Scheduler } from "./scheduler.js";
import type { ChangesInput, StateInput } from "./types.js";

export const SCHEDULER_OPTIONS: KnownOptions<ConstructorParameters<typeof Scheduler>[0]> = {
  strategy: true,
};

export const STATE_INPUT: KnownOptions<StateInput> = {
  machines: true,
  units: true,
  placements: true,
  strategy: true,
};

export const CHANGES_INPUT: KnownOptions<ChangesInput> = {
  machines: true,
  units: true,
  placements: true,
};
