import type { DesiredState, Explanation, UnitInfo } from "@flotilla/client";
import type { DeployChange } from "./unit-changes.js";

/** A feature's part in the routes of units. */
export interface UnitExtension {
  /** Only the feature that deploys projects has it. */
  readonly deployChange?: DeployChange;
  /** Runs before a request changes only the desired state of a unit. */
  beforeDesired?(name: string, desired: DesiredState): Promise<void>;
  /** Returns further fields for `flotilla explain`. */
  explain?(unit: UnitInfo): Partial<Explanation>;
}
