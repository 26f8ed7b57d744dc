import type { Records } from "../../../state/records.js";
import { hasKey, type Manager } from "../managers.js";

/** The inputs of {@link nextKeyStep}. */
export interface KeyRotationState {
  readonly record: Records["secretKey"];
  /** The running managers. */
  readonly managers: readonly Manager[];
  /** How many managers must have a key before it encrypts anything. */
  readonly copies: number;
}

/** A manager that a rotation waits for. Without an ID, it stands for any that is down. */
export interface Blocker {
  readonly id?: string;
  readonly reason: "pending" | "down";
}

/** The next step of a rotation of the cluster key. */
export type KeyStep =
  | { readonly type: "idle" | "create" | "reencrypt" }
  | { readonly type: "wait"; readonly blockers: readonly Blocker[] }
  | { readonly type: "switch"; readonly record: Records["secretKey"] };

/** Decides from stored records only, so that any manager can continue a rotation at any point. */
export function nextKeyStep({ record, managers, copies }: KeyRotationState): KeyStep {
  const { rotation, id, retired = [] } = record;
  if (rotation === undefined) return { type: "idle" };
  const waitFor = (some: readonly Manager[]): KeyStep => ({
    type: "wait",
    blockers: some.map((manager) => ({ id: manager.id, reason: "pending" })),
  });
  if (rotation.phase === "reencrypt") {
    // A manager that has not switched could still encrypt with the old key.
    const behind = managers.filter(({ keyId }) => keyId !== id);
    return behind.length > 0 ? waitFor(behind) : { type: "reencrypt" };
  }
  const { next, ...rest } = rotation;
  const lacking = managers.filter((manager) => !hasKey(manager, next));
  // Nothing is encrypted with the next key yet, so one that was lost with its manager is replaced.
  if (next === undefined || lacking.length === managers.length) return { type: "create" };
  if (lacking.length > 0) return waitFor(lacking);
  if (managers.length < copies) return { type: "wait", blockers: [{ reason: "down" }] };
  const changed = { id: next, retired: [...retired, id] };
  return {
    type: "switch",
    record: { ...record, ...changed, rotation: { ...rest, phase: "reencrypt" } },
  };
}
