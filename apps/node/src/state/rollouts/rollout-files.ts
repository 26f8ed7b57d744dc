import type { RolloutRecord } from "../records.js";
import type { NamedFile } from "../units/unit-resolver.js";

/** Returns the files that a template or unit, and its instances, have if a rollout succeeds. */
export function filesAfter(name: string, { units, hash, contents }: RolloutRecord): NamedFile[] {
  const content = contents[hash] ?? "";
  return [...new Set([...units, name])].map((unit) => ({ name: unit, content }));
}

/** Returns the files that they have if it is reverted. */
export function filesBefore({ before, contents }: RolloutRecord): NamedFile[] {
  return Object.entries(before).map(([name, hash]) => ({ name, content: contents[hash] ?? "" }));
}
