import { parsePercent, parseSize } from "@flotilla/units";
import type { Affinity } from "../types.js";

const PRIORITY_MAX = 100;
const WEIGHT_MAX = 100;
const WEIGHT_DEFAULT = 50;

/** A parsed value, or the reason why it is invalid. */
type Reading<T> = { readonly value: T } | { readonly problem: string };

/** Passes a valid value to `take`, or returns the problem. */
export function scalar<T>(reading: Reading<T>, take: (value: T) => unknown): string | undefined {
  if ("problem" in reading) return reading.problem;
  take(reading.value);
  return undefined;
}

/** Parses `0.5`, `2` or `50%` into thousandths of a CPU. */
export function cpu(text: string): Reading<number> {
  const percent = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 100 : parsePercent(text);
  if (percent === undefined) return { problem: "not a number of CPUs or a percentage of one CPU" };
  return { value: Math.ceil(percent * 10) };
}

/** Parses a size such as `512M` into bytes. */
export function memory(text: string): Reading<number> {
  const bytes = parseSize(text);
  return bytes === undefined ? { problem: "not a size such as 512M" } : { value: bytes };
}

export function tasks(text: string): Reading<number> {
  return /^\d{1,9}$/.test(text) ? { value: Number(text) } : { problem: "not a number of tasks" };
}

export function priority(text: string): Reading<number> {
  const value = /^\d{1,3}$/.test(text) ? Number(text) : Number.NaN;
  return value <= PRIORITY_MAX ? { value } : { problem: `not a number from 0 to ${PRIORITY_MAX}` };
}

/** Parses `KEY=VALUE [WEIGHT]`, such as `disk=ssd` or `zone=b -20`. */
export function affinity(text: string): Reading<Affinity> {
  const match = /^([^=\s]+)=([^=\s]+)(?:\s+(-?\d{1,3}))?$/.exec(text);
  const weight = Number(match?.[3] ?? WEIGHT_DEFAULT);
  if (match === null || Math.abs(weight) > WEIGHT_MAX) {
    return { problem: `not KEY=VALUE with a weight from -${WEIGHT_MAX} to ${WEIGHT_MAX}` };
  }
  return { value: { key: match[1]!, value: match[2]!, weight } };
}
