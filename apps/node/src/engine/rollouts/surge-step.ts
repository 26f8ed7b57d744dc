import type { RolloutRecord } from "../../state/records.js";
import { failureOf, type RolloutStep, type UnitLook } from "./next-step.js";

/** The facts that decide whether a start-first rollout may stop an instance. */
export interface SurgeFacts {
  /** The rollout's extra instance, if it has one. */
  readonly extra: (UnitLook & { readonly name: string }) | undefined;
  /** The file that the instance would get, or undefined if it must not run in an extra instance. */
  readonly fileFor: (unit: string) => string | undefined;
  readonly look: (unit: string) => UnitLook;
}

/**
 * Holds back a step that would stop a serving instance until an extra instance is healthy on the
 * same file. A version that fails there stops the rollout before it has touched any other instance.
 */
export function withSurge(
  { strategy, phase }: RolloutRecord,
  step: RolloutStep,
  { extra, fileFor, look }: SurgeFacts,
): RolloutStep {
  if (!strategy.surge || step.type !== "replace") return step;
  // A rollback takes the failed version off at once.
  const isWorthKeeping = ({ serving, condition }: UnitLook): boolean =>
    serving && (phase === "running" || condition !== "bad");
  const serving = step.units.find((unit) => isWorthKeeping(look(unit)));
  const hash = serving && fileFor(serving);
  if (hash === undefined) return step;
  if (extra === undefined) return { type: "surge", hash };
  // During a rollback, an extra instance that serves is useful on either version.
  if (extra.hash !== hash) return extra.serving ? step : { type: "surge", hash };
  if (extra.condition === "coming") return { type: "wait" };
  // A rollback must also be possible in a cluster that has no room for the extra instance.
  if (extra.condition !== "bad" || phase === "reverting") return step;
  return { type: "turn", phase: strategy.revert ? "reverting" : "failed", ...failureOf(extra) };
}
