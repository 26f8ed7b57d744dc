import { lstatSync } from "node:fs";
import { intlTimeZones, type TimeZones } from "@flotilla/units";
import { systemTimeZones } from "@flotilla/units/node";
import type { Clock } from "../clock.js";

/** The polling interval for clock changes. Node has no timer that reports them immediately. */
const POLL_MS = 2_000;

/** A smaller step cannot be distinguished from the delay between reading the two clocks. */
const STEP_MS_MIN = 50;

/** Says whether the clock, the time zone or both changed. */
export interface ClockChange {
  /** The clock was set, or the machine was suspended. */
  readonly clock: boolean;
  readonly zone: boolean;
}

export interface ClockWatchOptions {
  /** The process has its own time zone (`TZ`), and ignores the machine's. */
  readonly hasOwnZone?: boolean;
  /** /etc/localtime by default. */
  readonly zoneFile?: string;
}

/** Reports changes to the machine's clock and time zone. It polls while it has listeners. */
export class ClockWatch {
  readonly #clock: Clock;
  readonly #hasOwnZone: boolean;
  readonly #zoneFile: string;
  readonly #listeners = new Set<(change: ClockChange) => void>();
  #cancel: (() => void) | undefined;
  /** The last offset of the wall clock from the monotonic clock. */
  #wallOffset: number | undefined;
  #zoneMark: string | undefined;
  #zones: TimeZones | undefined;

  constructor(
    clock: Clock,
    { hasOwnZone = false, zoneFile = "/etc/localtime" }: ClockWatchOptions = {},
  ) {
    this.#clock = clock;
    this.#hasOwnZone = hasOwnZone;
    this.#zoneFile = zoneFile;
    this.#zoneMark = this.#readZoneMark();
  }

  /** The current time zones. The JavaScript engine itself keeps the local zone it started with. */
  get zones(): TimeZones {
    // Without listeners there is no polling, so check now.
    if (this.#listeners.size === 0) this.#checkZone();
    this.#zones ??= intlTimeZones();
    return this.#zones;
  }

  /** Adds a listener and returns a function that removes it. */
  add(listener: (change: ClockChange) => void): () => void {
    if (this.#listeners.size === 0) {
      this.#wallOffset = this.#readWallOffset();
      this.#checkZone();
      this.#arm();
    }
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#cancel?.();
    };
  }

  #arm(): void {
    this.#cancel = this.#clock.setTimer(POLL_MS, () => this.#poll());
  }

  #poll(): void {
    this.#arm();
    const change = { clock: this.#checkClock(), zone: this.#checkZone() };
    if (!change.clock && !change.zone) return;
    for (const listener of [...this.#listeners]) listener(change);
  }

  #checkClock(): boolean {
    const before = this.#wallOffset;
    this.#wallOffset = this.#readWallOffset() ?? before;
    if (before === undefined || this.#wallOffset === undefined) return false;
    return Math.abs(this.#wallOffset - before) >= STEP_MS_MIN;
  }

  /** Returns undefined if the process was delayed between the two reads; the next poll retries. */
  #readWallOffset(): number | undefined {
    const before = this.#clock.steady();
    const ahead = this.#clock.now() - before;
    return this.#clock.steady() - before < STEP_MS_MIN / 2 ? ahead : undefined;
  }

  #checkZone(): boolean {
    const mark = this.#readZoneMark();
    if (mark === this.#zoneMark) return false;
    this.#zoneMark = mark;
    if (!this.#hasOwnZone) {
      const { local } = systemTimeZones({ localFile: this.#zoneFile });
      this.#zones = { ...this.zones, local };
    }
    return true;
  }

  /**
   * As in systemd, a new mtime means a change, so recreating the link counts. The inode
   * distinguishes two links created within one kernel clock tick.
   */
  #readZoneMark(): string | undefined {
    const file = lstatSync(this.#zoneFile, { throwIfNoEntry: false });
    return file && `${file.ino} ${file.mtimeMs}`;
  }
}
