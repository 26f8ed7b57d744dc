import { MICROSECONDS_INFINITY, readMicroseconds } from "../values/time-span.js";
import type { KeyTable, ValueType } from "./value-type.js";

/** The smallest and the largest value of each kind of autoscaling setting. */
export const AUTOSCALE_LIMITS = {
  count: { min: 1, max: 1_000 },
  percent: { min: 1, max: 1_000 },
  intervalMs: { min: 200, max: 300_000 },
  windowMs: { min: 0, max: 3_600_000 },
} as const;

function boundedNumber(
  name: string,
  expected: string,
  { min, max }: { readonly min: number; readonly max: number },
  parse: (value: string) => number,
): ValueType<number> {
  return {
    name,
    empty: "reset",
    list: false,
    read(value, context) {
      const number = parse(value);
      if (number >= min && number <= max) return number;
      const message = `${JSON.stringify(value)} is not ${expected}.`;
      return context.report({ message, severity: "error" });
    },
  };
}

function milliseconds(value: string): number {
  const span = readMicroseconds(value);
  if (typeof span === "string" || span === MICROSECONDS_INFINITY) return Number.NaN;
  return Math.round(Number(span) / 1_000);
}

export const instanceCount: ValueType<number> = boundedNumber(
  "number of instances",
  "a number of instances from 1 to 1000",
  AUTOSCALE_LIMITS.count,
  (value) => Number(/^\d+$/.exec(value)?.[0]),
);

export const targetPercent: ValueType<number> = boundedNumber(
  "percentage",
  "a whole percentage from 1% to 1000%",
  AUTOSCALE_LIMITS.percent,
  (value) => Number(/^(\d+) ?%?$/.exec(value)?.[1]),
);

export const sampleInterval: ValueType<number> = boundedNumber(
  "time span",
  "a time span from 200ms to 5min",
  AUTOSCALE_LIMITS.intervalMs,
  milliseconds,
);

export const scaleWindow: ValueType<number> = boundedNumber(
  "time span",
  "a time span from 0 to 1h",
  AUTOSCALE_LIMITS.windowMs,
  milliseconds,
);

/** The autoscaling keys of [X-Flotilla]. */
export const AUTOSCALE_KEYS: KeyTable = {
  AutoscaleMin: { type: instanceCount },
  AutoscaleMax: { type: instanceCount },
  AutoscaleCPU: { type: targetPercent },
  AutoscaleMemory: { type: targetPercent },
  AutoscaleInterval: { type: sampleInterval },
  AutoscaleUpWindow: { type: scaleWindow },
  AutoscaleDownWindow: { type: scaleWindow },
};
