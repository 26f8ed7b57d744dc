import type { OpenRelease } from "../releases/release-file.js";

/** The release in a slot. */
export interface SlotRelease {
  /** A release's ID, or `installed` for software that was not installed from a release file. */
  readonly id: string;
  readonly version: string;
  /** The newest format of stored data that it can read. */
  readonly format: number;
}

/** The state of a machine's two slots. */
export interface SlotStatus {
  /** The release that was last marked good. */
  readonly current: SlotRelease;
  /** The complete release in the other slot: the previous, a staged or a failed one. */
  readonly passive?: SlotRelease;
  /** Whether the next start tries the passive slot. */
  readonly isTrial: boolean;
  /** The slot from which the calling process was started. */
  readonly running: "current" | "passive";
  /** The reason for each release that was rolled back here, by ID. */
  readonly failed: Readonly<Record<string, string>>;
}

/** Time limits of a trial, which something outside the slots enforces. */
export interface TrialLimits {
  /** The longest time before the first {@link Slots.keepAlive}, and between two, in milliseconds. */
  readonly aliveMs: number;
  /** The longest time until {@link Slots.markGood}, in milliseconds. */
  readonly totalMs: number;
}

/**
 * A/B slots. An update calls `stage`, `activate` and `apply`. The new release then calls `keepAlive`
 * until it calls `markGood` or `rollBack`. If it does not, or uses up its start attempts, the machine
 * returns to the current slot by itself. The machine can start after a crash at any point.
 *
 * Call one method at a time.
 */
export interface Slots {
  /** The `kind` of the releases that fit these slots. */
  readonly kind: string;
  status(): Promise<SlotStatus>;
  /**
   * Replaces the passive slot's content. After a failure, the slot is empty or unchanged. Rejects
   * with `bad-release` for a release that was rolled back here, and with `busy` during a trial.
   */
  stage(release: OpenRelease, options?: { readonly signal?: AbortSignal }): Promise<void>;
  /** Atomically makes the next start a trial of the passive slot. It rejects as `stage` does. */
  activate(limits: TrialLimits): Promise<void>;
  /** Ends this process so that the chosen slot starts. For an OS, that means to drain and reboot. */
  apply(): Promise<void>;
  /** Reports that the release on trial works so far. */
  keepAlive(): void;
  /** Atomically makes the slot on trial the current one. Rejects if it was rolled back meanwhile. */
  markGood(): Promise<void>;
  /** Ends the trial, and refuses its release from now on. Call `apply` afterwards. */
  rollBack(reason: string): Promise<void>;
}
