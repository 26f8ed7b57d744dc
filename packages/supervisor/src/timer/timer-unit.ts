import { createHash } from "node:crypto";
import { type Moment, momentOf } from "../clock.js";
import { TriggeringUnit } from "../triggering-unit.js";
import type { UnitChange, UnitContext, UnitDefinition, UnitState } from "../unit.js";
import type { ClockChange } from "./clock-watch.js";
import {
  isSpent,
  nextCalendarTime,
  nextSpanEnd,
  readTimer,
  type SpanBases,
  type TimerSettings,
  type TimerValue,
} from "./schedule.js";
import { readStamp, writeStamp } from "./stamp.js";

interface SavedTimer {
  readonly sub: "dead" | "waiting" | "running" | "elapsed" | "failed";
  /** Saved state may lack it. */
  readonly activated?: Moment;
  readonly triggered?: Moment;
  readonly lastTriggerAt?: number;
  readonly spanEndsAt?: number;
}

/** A timer unit (systemd.timer(5)). It starts another unit when it elapses. */
export class TimerUnit extends TriggeringUnit {
  #settings: TimerSettings;
  #activated: Moment;
  /** When it last elapsed since it was started. */
  #triggered: Moment | undefined;
  /** The wall clock time of the last elapse. With Persistent=, it can predate the start. */
  #lastTriggerAt: number | undefined;
  /** One-time values that have already elapsed. */
  #spent: ReadonlySet<TimerValue> = new Set();
  /** The monotonic time at which the next span ends. */
  #spanEndsAt: number | undefined;
  /** The wall clock time of the next calendar event. */
  #calendarAt: number | undefined;
  #cancel: (() => void) | undefined;
  #unwatch: (() => void) | undefined;

  constructor(definition: UnitDefinition, context: UnitContext) {
    super(definition, context);
    this.#settings = readTimer(definition.settings);
    this.#activated = this.#now();
  }

  get triggers(): string {
    return this.#settings.unit;
  }

  override get state(): UnitState {
    const left = this.#left();
    if (!Number.isFinite(left)) return super.state;
    return { ...super.state, nextTriggerAt: this.context.clock.now() + left };
  }

  override get causeVariables(): Readonly<Record<string, string>> {
    const at = this.#triggered;
    if (this.sub !== "running" || at === undefined) return {};
    return {
      TRIGGER_UNIT: this.name,
      TRIGGER_TIMER_REALTIME_USEC: `${Math.round(at.wall * 1000)}`,
      TRIGGER_TIMER_MONOTONIC_USEC: `${Math.round((at.steady - this.context.triggering.bootedAt) * 1000)}`,
    };
  }

  adopt(given: unknown): void {
    const saved = given as SavedTimer;
    this.sub = saved.sub;
    this.#activated = saved.activated ?? this.#activated;
    this.#triggered = saved.triggered;
    this.#lastTriggerAt = saved.lastTriggerAt;
    if (this.sub === "waiting") {
      this.#spanEndsAt = saved.spanEndsAt;
      this.#calendarAt = this.#nextCalendarTime();
      this.#wait();
    }
    // The triggered unit may have stopped during the handover.
    else if (this.sub === "running") queueMicrotask(() => this.checkTriggered());
  }

  override triggeredChanged(change: UnitChange): void {
    super.triggeredChanged(change);
    const waits = this.sub === "waiting" || this.sub === "elapsed";
    if (waits && this.#countsFromUnit()) this.#enterWaiting();
  }

  /** As in systemd, a waiting timer applies its new schedule immediately. */
  override replace(definition: UnitDefinition): void {
    this.take(definition);
    if (this.sub === "waiting") this.#enterWaiting();
    else this.checkTriggered();
  }

  protected onTriggeredDown(): void {
    this.#enterWaiting();
  }

  protected override take(definition: UnitDefinition): void {
    super.take(definition);
    this.#settings = readTimer(definition.settings);
    this.#spent = new Set();
  }

  protected enterActive(): void {
    this.#activated = this.#now();
    this.#triggered = undefined;
    this.#lastTriggerAt = this.#settings.persistent ? this.#readStamp() : undefined;
    this.#spent = new Set([...this.#spent].filter(({ base }) => base !== "OnActiveSec"));
    this.#enterWaiting();
  }

  protected retire(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#spanEndsAt = undefined;
    this.#calendarAt = undefined;
  }

  protected override savedState(): Readonly<Record<string, unknown>> {
    return {
      ...super.savedState(),
      activated: this.#activated,
      triggered: this.#triggered,
      lastTriggerAt: this.#lastTriggerAt,
      spanEndsAt: this.#spanEndsAt,
    };
  }

  get #stamp(): string {
    return `${this.context.triggering.directory}/timers/stamp-${this.name}`;
  }

  /** A timer without a stamp counts from now, and writes a stamp for the next start. */
  #readStamp(): number {
    const stamp = readStamp(this.#stamp);
    if (stamp === undefined) this.#writeStamp(this.#activated.wall);
    return stamp ?? this.#activated.wall;
  }

  #writeStamp(at: number): void {
    try {
      writeStamp(this.#stamp, at);
    } catch (error) {
      this.log(`Failed to save the timer's timestamp: ${(error as Error).message}`);
    }
  }

  #now(): Moment {
    return momentOf(this.context.clock);
  }

  #countsFromUnit(): boolean {
    return this.#settings.values.some(({ base }) => base.startsWith("OnUnit"));
  }

  #enterWaiting(): void {
    this.retire();
    this.#spanEndsAt = this.#nextSpanEnd();
    this.#calendarAt = this.#nextCalendarTime();
    const { onClockChange, onTimezoneChange, remainAfterElapse } = this.#settings;
    const comes = this.#spanEndsAt !== undefined || this.#calendarAt !== undefined;
    if (!comes && !onClockChange && !onTimezoneChange) {
      this.setState(remainAfterElapse || this.#countsFromUnit() ? "elapsed" : "dead");
      return;
    }
    this.#wait();
    if (this.sub !== "waiting") this.setState("waiting");
    else this.context.onSavedState(this.savedState());
  }

  #nextSpanEnd(): number | undefined {
    const { clock, triggering } = this.context;
    const times = triggering.timesOf(this.triggers);
    const past: SpanBases = {
      now: clock.steady(),
      bootedAt: triggering.bootedAt,
      startedAt: triggering.startedAt,
      activatedAt: this.#activated.steady,
      triggeredAt: this.#triggered?.steady,
      unitActiveAt: times.leftRestAt,
      unitInactiveAt: times.restedAt,
    };
    const { values } = this.#settings;
    const spent = values.filter((value) => this.#spent.has(value) || isSpent(value, past));
    this.#spent = new Set(spent);
    return this.#delayed(
      nextSpanEnd(
        values.filter((value) => !this.#spent.has(value)),
        past,
      ),
    );
  }

  #nextCalendarTime(): number | undefined {
    const { clockWatch, startedAt } = this.context.triggering;
    const { wall, steady } = this.#now();
    // A future time means that the clock was set back. Events that it passes again fire again.
    const after = Math.min(this.#lastTriggerAt ?? this.#activated.wall, wall);
    if (this.#lastTriggerAt !== undefined) this.#lastTriggerAt = after;
    else this.#activated = { ...this.#activated, wall: after };
    const past = { startedAt: wall - (steady - startedAt), after };
    return this.#delayed(nextCalendarTime(this.#settings.values, past, clockWatch.zones));
  }

  #delayed(at: number | undefined): number | undefined {
    const { randomizedDelayMs, fixedRandomDelay } = this.#settings;
    if (at === undefined || randomizedDelayMs === 0) return at;
    const share = fixedRandomDelay
      ? createHash("sha256").update(this.name).digest().readUInt32BE(0) / 2 ** 32
      : this.context.triggering.random();
    return at + Math.floor(share * randomizedDelayMs);
  }

  /** Milliseconds until it elapses; infinite where no time is known. */
  #left(): number {
    const { wall, steady } = this.#now();
    const never = Number.POSITIVE_INFINITY;
    const spans = (this.#spanEndsAt ?? never) - steady;
    return Math.max(0, Math.min(spans, (this.#calendarAt ?? never) - wall));
  }

  #wait(): void {
    this.#setTimer();
    const { onClockChange, onTimezoneChange } = this.#settings;
    if (this.#calendarAt === undefined && !onClockChange && !onTimezoneChange) return;
    const { clockWatch } = this.context.triggering;
    this.#unwatch = clockWatch.add((change) => this.#clockChanged(change));
  }

  #setTimer(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    const left = this.#left();
    if (!Number.isFinite(left)) return;
    this.#cancel = this.context.clock.setTimer(left, () => {
      // The clock may have been set back meanwhile, and Node's timers can be early by a fraction.
      if (this.#left() > 0) this.#setTimer();
      else this.#elapse();
    });
  }

  #clockChanged({ clock, zone }: ClockChange): void {
    const { onClockChange, onTimezoneChange } = this.#settings;
    if ((clock && onClockChange) || (zone && onTimezoneChange)) {
      this.#elapse();
      return;
    }
    this.#calendarAt = this.#nextCalendarTime();
    this.#setTimer();
  }

  #elapse(): void {
    this.#triggered = this.#now();
    this.#lastTriggerAt = this.#triggered.wall;
    if (this.#settings.persistent) this.#writeStamp(this.#lastTriggerAt);
    this.trigger();
  }
}
