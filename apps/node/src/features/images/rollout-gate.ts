import type { RolloutStep } from "../../engine/rollouts/next-step.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { pendingPulls } from "./pre-pull.js";
import { displayName } from "./references.js";

/** The cluster's state and a monotonic clock. */
export interface ImageGateOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly now?: () => number;
}

/** Holds a rollout back until the machines of its units have the new image. They fetch it themselves. */
export class ImageGate {
  readonly #options: ImageGateOptions;
  /** When each rollout began to wait, and the revision of its record at that time. */
  readonly #waiting = new Map<string, { readonly revision: number; readonly sinceMs: number }>();

  constructor(options: ImageGateOptions) {
    this.#options = options;
  }

  /** Returns the step if it may go ahead. Otherwise waits, or ends the rollout if a pull failed. */
  admit(name: string, step: RolloutStep): RolloutStep {
    const { view, models, now = () => performance.now() } = this.#options;
    const rollout = view.rollouts.get(name);
    const pending = step.type === "replace" ? pendingPulls(name, view, models) : [];
    const worst = pending.find(({ error }) => error !== undefined) ?? pending[0];
    if (rollout === undefined || worst === undefined) {
      this.#waiting.delete(name);
      return step;
    }
    const known = this.#waiting.get(name);
    const sinceMs = known?.revision === rollout.modRevision ? known.sinceMs : now();
    this.#waiting.set(name, { revision: rollout.modRevision, sinceMs });
    const { deadlineMs, revert } = rollout.value.strategy;
    if (worst.error === undefined && now() - sinceMs <= deadlineMs) return { type: "wait" };
    const machine = view.machines.get(worst.machine)?.value.name ?? worst.machine;
    const cause = worst.error ?? `not finished after ${Math.round(deadlineMs / 1_000)} s`;
    const reason = `${machine} cannot pull ${displayName(worst.reference)}: ${cause}`;
    const failure = { cause: "image", machine: worst.machine };
    return { type: "turn", phase: revert ? "reverting" : "failed", reason, failure };
  }
}
