import { parseCalendar } from "@flotilla/units";
import { expect, it } from "vitest";
import {
  isSpent,
  nextCalendarTime,
  nextSpanEnd,
  type SpanBases,
  type TimerValue,
} from "./schedule.js";

const NOW = 2_000_000;
const past = (known: Partial<SpanBases> = {}): SpanBases => ({
  now: NOW,
  bootedAt: NOW - 1_000_000,
  startedAt: NOW - 500_000,
  activatedAt: NOW,
  triggeredAt: undefined,
  unitActiveAt: undefined,
  unitInactiveAt: undefined,
  ...known,
});
const span = (base: Exclude<TimerValue["base"], "OnCalendar">, ms: number): TimerValue => ({
  base,
  ms,
});

it("measures each setting from its own base time", () => {
  expect(nextSpanEnd([span("OnActiveSec", 5)], past())).toBe(NOW + 5);
  expect(nextSpanEnd([span("OnBootSec", 2_000_000)], past())).toBe(NOW + 1_000_000);
  expect(nextSpanEnd([span("OnStartupSec", 600_000)], past())).toBe(NOW + 100_000);
  expect(nextSpanEnd([span("OnUnitActiveSec", 9)], past({ unitActiveAt: NOW - 4 }))).toBe(NOW + 5);
  expect(nextSpanEnd([span("OnUnitInactiveSec", 9)], past({ unitInactiveAt: NOW - 1 }))).toBe(
    NOW + 8,
  );
  expect(nextSpanEnd([span("OnUnitActiveSec", 1)], past())).toBeUndefined();
});

it("picks the earliest time; a one-time value is spent once the timer has elapsed", () => {
  const values = [span("OnActiveSec", 50), span("OnBootSec", 1_000_010)];
  expect(nextSpanEnd(values, past())).toBe(NOW + 10);
  const over = span("OnBootSec", 1);
  expect(nextSpanEnd([over], past())).toBeLessThan(NOW);
  expect(isSpent(over, past())).toBe(false);
  expect(isSpent(over, past({ triggeredAt: NOW - 1 }))).toBe(true);
  expect(isSpent(span("OnUnitActiveSec", 0), past({ triggeredAt: NOW - 1 }))).toBe(false);
});

it("OnCalendar: after the last time; one missed while nothing ran is due when the supervisor begins", () => {
  const noon: TimerValue = { base: "OnCalendar", calendar: parseCalendar("*-*-* 12:00 UTC") };
  const at = Date.UTC(2026, 0, 1, 12);
  const day = 86_400_000;
  expect(nextCalendarTime([noon], { startedAt: at - day, after: at - 1 })).toBe(at);
  expect(nextCalendarTime([noon], { startedAt: at - day, after: at })).toBe(at + day);
  expect(nextCalendarTime([noon], { startedAt: at - 7, after: at - 3 * day })).toBe(at - 7);
  expect(nextCalendarTime([], { startedAt: at, after: at })).toBeUndefined();
});

it("OnCalendar: finds the next time in a case where systemd's search loops", () => {
  const often: TimerValue = { base: "OnCalendar", calendar: parseCalendar("0/7:00 Europe/Berlin") };
  const evening = Date.UTC(2025, 2, 29, 20);
  const midnight = Date.UTC(2025, 2, 29, 23);
  expect(nextCalendarTime([often], { startedAt: 0, after: evening })).toBe(midnight);
});
