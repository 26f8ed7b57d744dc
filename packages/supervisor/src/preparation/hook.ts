import type { UnitModel } from "@flotilla/units";

/** The unit that a hook prepares. */
export interface PreparationRequest {
  readonly name: string;
  readonly model: UnitModel;
  /** The unit file as it was loaded. */
  readonly content: string;
  /** Aborts when the unit is stopped. The stop does not wait for the hook. */
  readonly signal: AbortSignal;
  /** Reports progress in one line, for the unit's status. */
  readonly progress: (text: string) => void;
}

/** What a hook adds to a unit's processes. Never logged and never written to disk. */
export interface Prepared {
  readonly environment?: Readonly<Record<string, string>>;
}

/** Provides something that a unit needs before it starts, such as an image or a secret. */
export interface PreparationHook {
  readonly name: string;
  /** Runs before each start, in the order of the hooks. Resolves to undefined if the unit needs nothing. */
  prepare(request: PreparationRequest): Promise<Prepared | undefined>;
  /** Runs instead of `prepare` for a unit that an earlier supervisor left running. */
  adopt?(request: PreparationRequest): Promise<Prepared | undefined>;
  /** Runs in reverse order after the unit's last process exits, or after a failed preparation. */
  release?(name: string): Promise<void>;
}
