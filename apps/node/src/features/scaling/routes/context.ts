import type { Call } from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Policies } from "../policy.js";
import type { ScaleChange, Scaler } from "../scaler.js";

const ATTEMPTS_MAX = 5;

/** The parts of the daemon that the scaling routes share. */
export interface ScalingContext {
  readonly view: ClusterView;
  readonly policies: Policies;
  readonly scaler: Scaler;
}

/** Returns the template that a request names. */
export function templateOf({ parameters }: Call): string {
  const { name, isTemplate } = unitName(parameters);
  if (isTemplate) return name;
  throw new NodeError("bad-unit", `${name} is not a template`, {
    hint: "give a template name such as web@",
  });
}

/** Plans and applies a change, again if another one came first. Returns every attempt. */
export async function applyChange(
  { scaler }: ScalingContext,
  plan: () => ScaleChange,
): Promise<ScaleChange[]> {
  const attempts: ScaleChange[] = [];
  for (;;) {
    const change = plan();
    attempts.push(change);
    if (await scaler.apply(change)) return attempts;
    if (attempts.length < ATTEMPTS_MAX) continue;
    const message = `cannot scale ${change.template}: too many concurrent changes`;
    throw new NodeError("unit-differs", message, {
      reason: "contention",
      hint: "check its state and try again",
    });
  }
}
