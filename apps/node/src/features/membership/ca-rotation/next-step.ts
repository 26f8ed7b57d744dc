import type { RotationBlocker } from "@flotilla/client";
import type { Records } from "../../../state/records.js";

type Phase = Records["authority"]["phase"];
type Step = Records["authorityReport"]["step"];

/** A machine as a rotation sees it. */
export interface RotatingMachine {
  readonly name: string;
  readonly isUp: boolean;
  /** It has certificates of the built-in CA, and so can follow a rotation. Known only while it is up. */
  readonly canFollow: boolean;
  /** The last step of this rotation that it has finished. */
  readonly step: Step | undefined;
}

/** The inputs of {@link nextCaStep}. */
export interface CaRotationState {
  readonly phase: Phase;
  readonly machines: readonly RotatingMachine[];
  /** The number of valid client certificates that the new CA has not issued. */
  readonly oldContexts: number;
  /** An admin asks to leave the phase `contexts`, and with `force` to wait for no absentee. */
  readonly request?: "proceed" | "force" | undefined;
}

/** The step that a machine must have finished before a phase ends. */
export const STEP_OF: Readonly<Record<Phase, Step>> = {
  trust: "trust",
  contexts: "trust",
  issue: "issue",
  retire: "retire",
  done: "retire",
};

const NEXT = { trust: "contexts", contexts: "issue", issue: "retire", retire: "done" } as const;

/**
 * Returns the phase to enter, if any, and the machines that delay it. A running machine is never
 * skipped, because the others would stop accepting it. One that is down can catch up later, and
 * delays only the end of `contexts`, which is the last moment at which the old CA works everywhere.
 */
export function nextCaStep({ phase, machines, oldContexts, request }: CaRotationState): {
  readonly enter?: Exclude<Phase, "trust">;
  readonly blockers: readonly RotationBlocker[];
} {
  if (phase === "done") return { blockers: [] };
  const waitsForAbsent = phase === "contexts" && request !== "force";
  const blockers = machines.flatMap(({ name, isUp, canFollow, step }): RotationBlocker[] => {
    if (isUp && !canFollow) return [{ name, reason: "too-old" }];
    if (step === STEP_OF[phase]) return [];
    if (isUp) return [{ name, reason: "pending" }];
    return waitsForAbsent ? [{ name, reason: "down" }] : [];
  });
  const isDelayed = waitsForAbsent && (request === undefined || oldContexts > 0);
  return blockers.length > 0 || isDelayed ? { blockers } : { enter: NEXT[phase], blockers };
}
