import { randomUUID } from "node:crypto";
import { parseUnitName } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import type { GuardedWrite } from "../../../state/guarded-writes.js";
import { newRollout } from "../../../state/new-rollout.js";
import { type Desired, encodeRecord, type RolloutRecord } from "../../../state/records.js";
import { destroyOps, putOp, unitHash } from "../../../state/registry.js";
import { newRollback } from "../../../state/rollback.js";
import { isActive } from "../../../state/rollout-history.js";
import { surgeOf } from "../../../state/surge.js";
import type { FeatureContext } from "../../feature.js";
import { autoscaleMax } from "../../scaling/index.js";
import { hasPolicy, type UnitGroup, versionOf } from "./deployed-state.js";

type Source = Pick<FeatureContext, "view" | "keys">;

/** The writes of a rollback, and the state that results. */
export interface RollbackPlan {
  readonly groups: UnitGroup[];
  readonly writes: GuardedWrite[];
  readonly rollouts: string[];
  readonly created: string[];
  readonly destroyed: string[];
}

/** The pace of a service that has had no rollout: the defaults of Compose's `update_config`. */
const STRATEGY = { atOnce: 1, healthyMs: 2_000, deadlineMs: 300_000 };

/**
 * Plans the change from the deployed groups to the wanted ones. Files change through rollouts, while
 * instances and whole services are created and destroyed at once. No write concerns a volume.
 */
export function planRollback(
  deployed: readonly UnitGroup[],
  wanted: readonly UnitGroup[],
  source: Source,
): RollbackPlan {
  const { keys, view } = source;
  const plan: RollbackPlan = { groups: [], writes: [], rollouts: [], created: [], destroyed: [] };
  const write = (...success: GuardedWrite["success"]): void => {
    plan.writes.push({ compare: [], success });
  };
  const putFile = (name: string, content: string): GuardedWrite["success"][number] =>
    putOp(keys.unit(name), encodeRecord("unit", { content, hash: unitHash(content) }));
  const create = (name: string, content: string, state: Desired): void => {
    const desired = state === "launched" ? { state, run: randomUUID() } : { state };
    write(putFile(name, content), putOp(keys.desired(name), encodeRecord("desired", desired)));
    plan.created.push(name);
  };
  const destroy = (name: string): void => {
    write(...destroyOps(keys, name));
    plan.destroyed.push(name);
  };
  for (const { name, units } of deployed) {
    if (wanted.some((one) => one.name === name)) continue;
    for (const unit of new Set([...Object.keys(units), surgeOf(name, view) ?? name, name])) {
      destroy(unit);
    }
  }
  for (const target of wanted) {
    const { name } = target;
    const current = deployed.find((one) => one.name === name);
    const isSame = current && versionOf(current.content) === versionOf(target.content);
    const { content } = isSame ? current : target;
    const isAutoscaled = autoscaleMax(view, name) > 0 || hasPolicy(name, content);
    // The count that an autoscaler once chose is not restored, even if its policy is gone.
    const { units } = (isAutoscaled || target.isAutoscaled) && current ? current : target;
    plan.groups.push({ ...target, content, units, isAutoscaled });
    if (name.includes("@.") && !view.units.has(name)) create(name, content, "inactive");
    for (const unit of Object.keys(current?.units ?? {})) if (!(unit in units)) destroy(unit);
    for (const [unit, state] of Object.entries(units)) {
      // Launching a rollout's extra instance again makes it an ordinary one.
      if (!(unit in (current?.units ?? {}))) create(unit, content, state);
    }
    if (current === undefined || isSame) continue;
    if (name.endsWith(".timer")) write(putFile(name, content));
    else {
      write(putOp(keys.rollout(name), encodeRecord("rollout", rolloutTo(target, source))));
      plan.rollouts.push(name);
    }
  }
  return plan;
}

function rolloutTo({ name, service, content }: UnitGroup, { view }: Source): RolloutRecord {
  const last = view.rollouts.get(name)?.value;
  if (last === undefined || !isActive(last)) {
    const strategy = { ...(last?.strategy ?? STRATEGY), canaries: 0, revert: true };
    return newRollout(parseUnitName(name), content, strategy, view);
  }
  // The usual case: an update hangs, and the user wants the version that it replaces.
  const back = last.phase === "reverting" ? undefined : newRollback(name, last, view);
  const restored = back?.contents[back.before[name] ?? ""];
  if (back && restored && versionOf(restored) === versionOf(content)) return back;
  throw new NodeError(
    "project-conflict",
    `cannot roll back ${service}: its update is in progress`,
    {
      hint: `wait until it has ended, or undo it first with flotilla rollback ${name}`,
    },
  );
}
