import { type Assignment, SECTIONS } from "../../src/index.js";
import { NEWER_KEYS } from "../systemd.js";
import type { FileDifference } from "./compare.js";

/** Explains a known difference from systemd on a file. Returns undefined for any other. */
export function explain({ lines }: FileDifference): string | undefined {
  if (lines === undefined) return undefined;
  const reasons = lines.theirs.map(onlyTheirs);
  if (lines.ours.length > 0 || reasons.length === 0 || reasons.includes(undefined))
    return undefined;
  return [...new Set(reasons)].join("; ");
}

function onlyTheirs(line: Assignment | undefined): string | undefined {
  if (line === undefined) return undefined;
  if (NEWER_KEYS.has(line.key)) return "keys of a later systemd";
  const isUnchecked = SECTIONS[line.section]?.keys[line.key]?.type.name === "text";
  return isUnchecked ? "values of keys that are known by name only" : undefined;
}
