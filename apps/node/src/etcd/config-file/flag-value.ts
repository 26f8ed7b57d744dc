import { type FlagSpec, UsageError } from "../flags/spec.js";
import type { FileValue } from "./parse-yaml.js";

const NS_PER_MS = 1e6;

/**
 * Converts a value of a configuration file to a flag's syntax. etcd reads YAML 1.1, in which `yes`
 * is a boolean and `10_000` and `1e4` are numbers. Other text is returned unchanged.
 *
 * @throws UsageError for a map or a nested list
 */
export function flagValue(key: string, value: FileValue, { kind }: FlagSpec): string {
  const items: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (items.some((item) => typeof item !== "string")) {
    throw new UsageError(`"${key}" must be a single value or a list of values`);
  }
  const text = items.join(",");
  if (kind === "string") return text;
  if (kind === "bool") return booleanOf(text) ?? text;
  const integer = integerOf(text);
  if (integer === undefined) return text;
  // Durations in files are nanoseconds.
  return kind === "duration" ? `${Number(integer) / NS_PER_MS}ms` : String(integer);
}

function booleanOf(text: string): string | undefined {
  if (/^(y|yes|on)$/i.test(text)) return "true";
  return /^(n|no|off)$/i.test(text) ? "false" : undefined;
}

function integerOf(text: string): bigint | undefined {
  if (!/^[-+]?\d/.test(text)) return undefined;
  const digits = text.replaceAll("_", "").replace(/^0(?=[0-7]+$)/, "0o");
  if (/^\d+$/.test(digits)) return BigInt(digits);
  const number = Number(digits);
  return Number.isInteger(number) ? BigInt(number) : undefined;
}
