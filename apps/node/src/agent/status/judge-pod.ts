import { isOneOf } from "@flotilla/internal";
import type { FailureCause } from "../../state/readiness.js";
import type { Verdict } from "./judge-readiness.js";

/** A container that counts for its pod: one that should run or does, and is not a job that runs once. */
export interface PodMember extends Verdict {
  readonly name: string;
  /** It has exited, and is about to be restarted. */
  readonly isPaused: boolean;
  /** It has ended, and is not going to run again. */
  readonly isOver: boolean;
}

/**
 * Returns the verdict on a pod. `sandbox` is the verdict on its own process, with the health of its worst
 * container. The cause is `failed` only once no container runs or is going to, because one may crash
 * for want of another that is migrating its data.
 */
export function judgePod(sandbox: Verdict, members: readonly PodMember[]): Verdict {
  const { readiness, problem } = sandbox;
  const looping = members.find((member) => member.problem?.cause === "crash-loop");

  if (problem?.cause === "unhealthy") {
    const culprit = members.find((member) => member.readiness === "failed" || member.isPaused);
    if (culprit === undefined) return sandbox;
    if (members.every(({ isOver }) => isOver)) return blame(culprit, "failed");
    return looping ? blame(looping, "crash-loop") : blame(culprit, "unhealthy");
  }
  if (problem !== undefined || isOneOf(readiness, ["stopped", "completed"])) return sandbox;

  const serves = readiness !== "starting";
  if (looping !== undefined) {
    return { readiness: "failed", problem: { cause: "crash-loop", unit: looping.name, serves } };
  }
  const isUnproven = members.some((member) => member.readiness === "serving");
  return serves && isUnproven ? { readiness: "serving" } : sandbox;
}

function blame({ name }: PodMember, cause: FailureCause): Verdict {
  return { readiness: "failed", problem: { cause, unit: name } };
}
