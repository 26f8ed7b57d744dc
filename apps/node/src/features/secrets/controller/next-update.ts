import { splitPins, withPins } from "@flotilla/client/internal";
import type { RolloutRecord } from "../../../state/records.js";
import { isActive } from "../../../state/rollouts/rollout-history.js";
import { secretPins } from "../usage.js";

/** A template with its instances, or a unit that has no template. */
export interface UnitGroup {
  /** The template's name, even if it is not stored; otherwise the unit's. */
  readonly name: string;
  readonly isTemplate: boolean;
  /** The stored unit files by name, in the order of their updates. */
  readonly files: ReadonlyMap<string, string>;
  /** The latest rollouts of the template and of each unit. */
  readonly rollouts: readonly RolloutRecord[];
}

/** Starts a rollout, or rewrites a template without touching its instances. */
export interface SecretUpdate {
  readonly type: "rollout" | "rewrite";
  readonly name: string;
  readonly content: string;
  /** The references that change. */
  readonly changed: readonly string[];
}

/**
 * Decides how a group gets the current versions of its secrets. The decision depends only on stored
 * records, so a new leader continues where the old one stopped.
 */
export function nextUpdate(
  group: UnitGroup,
  current: (reference: string) => string | undefined,
): SecretUpdate | undefined {
  if (group.rollouts.some(isActive)) return undefined;
  // A version that failed or was rolled back waits for the next change or deployment.
  const rejected = group.rollouts
    .filter(({ phase }) => phase === "reverted" || phase === "failed")
    .map(({ contents, hash }) => secretPins(contents[hash] ?? ""));
  const files = [...group.files].map(([name, content]) => ({ name, ...repin(content, current) }));
  const due = files.filter(({ changed }) => {
    const wasTried = rejected.some((pins) => changed.every((one) => pins[one] === current(one)));
    return changed.length > 0 && !wasTried;
  });
  const next = due.find(({ name }) => name !== group.name) ?? due[0];
  if (next === undefined) return undefined;
  // A template's rollout gives one file to all instances, which is right only if they share it.
  if (files.every(({ content }) => content === next.content)) {
    return { ...next, type: "rollout", name: group.name };
  }
  return { ...next, type: group.isTemplate && next.name === group.name ? "rewrite" : "rollout" };
}

/** Returns a file with the current versions of its secrets, and the references that this changes. */
export function repin(
  content: string,
  current: (reference: string) => string | undefined,
): Pick<SecretUpdate, "content" | "changed"> {
  const updates: Record<string, string> = {};
  for (const [reference, pinned] of Object.entries(secretPins(content))) {
    const version = current(reference) ?? pinned;
    if (version !== pinned) updates[reference] = version;
  }
  const changed = Object.keys(updates);
  if (changed.length === 0) return { content, changed };
  return { content: withPins(content, { ...splitPins(content).pins, ...updates }), changed };
}
