import type { Severity } from "../types.js";
import { closest } from "../values/closest.js";
import {
  parseBoolean,
  parseInteger,
  parseMode,
  parsePercent,
  parseSize,
} from "../values/scalars.js";
import { parseSignal, SIGNAL_NAMES } from "../values/signals.js";
import { MICROSECONDS_INFINITY, readMicroseconds } from "../values/time-span.js";
import {
  isPlainLimit,
  isPlainMode,
  isPlainNumber,
  isPlainSize,
  isPlainSpan,
  isPlainText,
  isPlainWord,
} from "./plain.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** Text that is used verbatim. */
export const opaque: ValueType<string> = {
  name: "text",
  empty: "reset",
  list: false,
  isPlain: isPlainText,
  read: (value) => value,
};

/** A line of text with specifiers. */
export const text: ValueType<string> = {
  name: "text with specifiers",
  empty: "reset",
  list: false,
  prose: true,
  isPlain: isPlainText,
  read: (value, context) => context.expand(value),
};

const BOOLEANS = ["yes", "no", "true", "false", "on", "off", "1", "0"];

export const boolean: ValueType<boolean> = {
  name: "boolean",
  empty: "refuse",
  list: false,
  words: BOOLEANS,
  boolean: true,
  isPlain: isPlainWord([...BOOLEANS, "True", "False", "Yes", "No"]),
  read: (value, context) => parseBoolean(value) ?? notBoolean(value, context, "warning"),
};

/** A boolean that an empty value resets. */
export const optionalBoolean: ValueType<boolean> = { ...boolean, empty: "reset" };

/** A boolean for which an invalid value makes systemd refuse the unit. */
export const requiredBoolean: ValueType<boolean> = {
  ...boolean,
  empty: "read",
  read: (value, context) => parseBoolean(value) ?? notBoolean(value, context, "error"),
};

function notBoolean(value: string, context: ValueContext, severity: Severity): undefined {
  const message = `${JSON.stringify(value)} is not a boolean.`;
  return context.report({ message, hint: "Write yes or no.", severity });
}

const TIME_HINT = "Write it as 90, 1min 30s, 500ms or infinity.";

/** Milliseconds; Infinity for `infinity`. */
export const timeSpan: ValueType<number> = {
  name: "time span",
  empty: "refuse",
  list: false,
  isPlain: isPlainSpan,
  read: (value, context) => {
    const span = readMicroseconds(value);
    if (typeof span === "string") {
      const message = `${JSON.stringify(value)} is not a time span.`;
      return context.report({ message, hint: TIME_HINT });
    }
    return span === MICROSECONDS_INFINITY ? Number.POSITIVE_INFINITY : Number(span) / 1000;
  },
};

/** A time span that an empty value resets. */
export const optionalTimeSpan: ValueType<number> = { ...timeSpan, empty: "reset" };

/** A time span in which 0 means no timeout, for historical reasons. */
export const timeout: ValueType<number> = {
  ...timeSpan,
  read: (value, context) => {
    const span = timeSpan.read(value, context);
    return span === 0 ? Number.POSITIVE_INFINITY : span;
  },
};

/** A whole number within bounds. */
export function integer(
  name: string,
  min: number,
  max: number,
  empty: "refuse" | "reset" = "refuse",
): ValueType<number> {
  return {
    name,
    empty,
    list: false,
    isPlain: isPlainNumber(min, max),
    read: (value, context) =>
      parseInteger(value, min, max) ??
      context.report({
        message: `${JSON.stringify(value)} is not a whole number from ${min} to ${max}.`,
      }),
  };
}

export const unsigned: ValueType<number> = integer("whole number", 0, 0xffff_ffff);
export const terminalSize: ValueType<number> = { ...unsigned, empty: "reset" };
export const nice: ValueType<number> = integer("nice level", -20, 19, "reset");
export const oomScore: ValueType<number> = integer("OOM score adjustment", -1000, 1000, "reset");

export const mode: ValueType<number> = {
  name: "octal mode",
  empty: "refuse",
  list: false,
  isPlain: isPlainMode,
  read: (value, context) =>
    parseMode(value) ??
    context.report({ message: `${JSON.stringify(value)} is not an octal mode such as 0022.` }),
};

export const size: ValueType<number> = {
  name: "size in bytes",
  empty: "refuse",
  list: false,
  isPlain: isPlainSize,
  read: (value, context) =>
    parseSize(value) ??
    context.report({
      message: `${JSON.stringify(value)} is not a size.`,
      hint: "Write it as 4096, 512K, 64M or 1G.",
    }),
};

const SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGKILL", "SIGUSR1", "SIGUSR2"];

/** A signal's full name. */
export const signal: ValueType<string> = {
  name: "signal",
  empty: "refuse",
  list: false,
  isPlain: isPlainWord(SIGNALS),
  names: SIGNAL_NAMES,
  read: (value, context) =>
    parseSignal(value) ??
    context.report({
      message: `${JSON.stringify(value)} is not a signal.`,
      hint: "Write it as SIGTERM, TERM or 15.",
    }),
};

/** FileDescriptorName=: the name by which a process identifies a passed socket. */
export const descriptorName: ValueType<string> = {
  name: "file descriptor name",
  empty: "reset",
  list: false,
  read: (value, context) => {
    const name = context.expand(value);
    if (name === undefined || /^[\x20-\x39\x3b-\x7e]{0,255}$/.test(name)) return name;
    const message = `${JSON.stringify(name)} is not a valid file descriptor name.`;
    return context.report({ message, hint: "Use at most 255 ASCII characters and no colon." });
  },
};

/** One of a few words. */
export function oneOf<const T extends string>(
  name: string,
  words: readonly T[],
  empty: "refuse" | "reset" = "refuse",
): ValueType<T> {
  return {
    name,
    empty,
    list: false,
    words,
    isVerbatim: true,
    isPlain: isPlainWord(words),
    read: (value, context) => {
      const found = words.find((word) => word === value);
      if (found !== undefined) return found;
      const near = closest(value, words);
      const article = /^[aeio]/i.test(name) ? "an" : "a";
      const message = `${JSON.stringify(value)} is not ${article} ${name}.`;
      if (near === undefined)
        return context.report({ message, hint: `One of ${words.join(", ")}.` });
      return context.report({ message, hint: `Did you mean ${near}?`, replacement: near });
    },
  };
}

/** One of a few words, or its numeric code. A code is converted to its word if it has one. */
export function oneOfOrNumber(
  name: string,
  numbers: Readonly<Record<string, number>>,
  max: number,
  empty: "refuse" | "reset" = "refuse",
): ValueType<string> {
  const words = Object.keys(numbers);
  const type = oneOf(name, words, empty);
  const read: typeof type.read = (value, context) => {
    const number = parseInteger(value, 0, max);
    if (number === undefined) return type.read(value, context);
    return words.find((word) => numbers[word] === number) ?? String(number);
  };
  return { ...type, isVerbatim: false, read };
}

/** One of a few words, or any boolean, which is normalised to `yes` or `no`. */
export function oneOfOrBoolean(name: string, words: readonly string[]): ValueType<string> {
  const isPlain = isPlainWord([...words, ...BOOLEANS]);
  const type = { ...oneOf(name, words), boolean: true as const, isPlain };
  const read: typeof type.read = (value, context) => {
    const flag = parseBoolean(value);
    return flag === undefined ? type.read(value, context) : flag ? "yes" : "no";
  };
  return { ...type, isVerbatim: false, read };
}

/** Percent of one CPU; Infinity for none. */
export const cpuQuota: ValueType<number> = {
  name: "percentage of one CPU",
  empty: "reset",
  list: false,
  read: (value, context) => {
    const percent = parsePercent(value);
    if (percent !== undefined && percent > 0) return percent;
    const message = `${JSON.stringify(value)} is not a percentage greater than 0.`;
    return context.report({ message, hint: "Write 50% for half a CPU, 200% for two." });
  },
};

/** 1 to 10000. For CPU weights, `idle` is read as 0: use only otherwise idle time. */
export const weight: ValueType<number> = {
  name: "weight",
  empty: "reset",
  list: false,
  read: (value, context) =>
    (value === "idle" && context.key.endsWith("CPUWeight") ? 0 : parseInteger(value, 1, 10_000)) ??
    context.report({ message: `${JSON.stringify(value)} is not a weight from 1 to 10000.` }),
};

/** cgroup v1's weight of block devices. */
export const blockWeight: ValueType<number> = integer("weight", 10, 1000, "reset");

/** A limit: absolute, a percentage of the machine's total, or infinite. */
export type Amount =
  | { readonly kind: "absolute"; readonly value: number }
  | { readonly kind: "percent"; readonly value: number }
  | { readonly kind: "infinity" };

export const memoryLimit: ValueType<Amount> = {
  name: "memory size, percentage or infinity",
  empty: "reset",
  list: false,
  isPlain: isPlainSize,
  read: (value, context) =>
    amount(
      value,
      parseSize(value),
      /^(MemorySwapMax|(Default)?Memory(Low|Min))$/.test(context.key),
    ) ??
    context.report({
      message: `${JSON.stringify(value)} is not a memory size.`,
      hint: "Write it as 512M, 50% or infinity; it must be greater than 0.",
    }),
};

export const tasksLimit: ValueType<Amount> = {
  name: "number of tasks, percentage or infinity",
  empty: "reset",
  list: false,
  isPlain: isPlainLimit,
  read: (value, context) =>
    amount(value, parseInteger(value, 0, Number.MAX_SAFE_INTEGER), false) ??
    context.report({
      message: `${JSON.stringify(value)} is not a number of tasks.`,
      hint: "Write it as 64, 10% or infinity; it must be greater than 0.",
    }),
};

function amount(value: string, absolute: number | undefined, zero: boolean): Amount | undefined {
  if (value === "infinity") return { kind: "infinity" };
  const percent = parsePercent(value);
  if (percent !== undefined && percent <= 100 && (percent > 0 || zero)) {
    return { kind: "percent", value: percent };
  }
  if (absolute === undefined || (absolute === 0 && !zero)) return undefined;
  return { kind: "absolute", value: absolute };
}
