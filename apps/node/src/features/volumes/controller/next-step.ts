import type { Records } from "../../../state/records.js";
import type { VolumeMove } from "../placement.js";

/** The facts that decide how a move continues. */
export interface MoveFacts {
  isUp(machine: string): boolean;
  /** Returns the record of a volume's new copy on the target machine. */
  newCopy(volume: VolumeMove["volumes"][number]): Records["volumeCopy"] | undefined;
  /** No unit that uses the data is placed or loaded anywhere. */
  readonly unitsHaveStopped: boolean;
}

/** The next step of a move. */
export type MoveStep =
  | { readonly type: "wait" | "switch" }
  | { readonly type: "fail"; readonly reason: string };

/**
 * Decides the next step of a move. Until `switch`, the old copy is untouched and remains the valid one,
 * so failing is always safe. A machine reports a fetched copy only after it has verified it.
 */
export function nextStep({ to, volumes }: VolumeMove, facts: MoveFacts): MoveStep {
  if (!facts.isUp(to)) return { type: "fail", reason: "the target machine went down" };
  let isComplete = facts.unitsHaveStopped;
  for (const volume of volumes) {
    const { name, previous, fetch } = volume;
    const copy = facts.newCopy(volume);
    const problem = copy?.error ?? (copy?.discard ? "its new copy was removed" : undefined);
    if (problem !== undefined) return { type: "fail", reason: `volume ${name}: ${problem}` };
    if (!fetch || copy !== undefined) continue;
    if (!facts.isUp(previous?.machine ?? "")) {
      return { type: "fail", reason: `the machine that has volume ${name} went down` };
    }
    isComplete = false;
  }
  return { type: isComplete ? "switch" : "wait" };
}
