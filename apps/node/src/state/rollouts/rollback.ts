import { NodeError } from "../../errors.js";
import type { RolloutRecord } from "../records.js";
import { instancesOf } from "../units/instances.js";
import type { ClusterView } from "../view/cluster-view.js";
import { commonest } from "./rollout-history.js";
import { isExtraInstance } from "./surge.js";

/**
 * The record that starts a requested rollback. Its `before` gives every instance a version other
 * than the deployed one, so it runs like any rollout. Throws NodeError if there is
 * nothing to roll back.
 */
export function newRollback(name: string, record: RolloutRecord, view: ClusterView): RolloutRecord {
  const { hash, phase, abandoned = [] } = record;
  const units = [...new Set([...record.units, ...instancesOf(name, view)])].filter(
    (unit) => !isExtraInstance(unit, view),
  );
  if (phase === "reverted" && !units.some((unit) => view.units.get(unit)?.value.hash === hash)) {
    throw new NodeError("unit-differs", "the rollout is already reverted", {
      hint: `all units have their previous file; to go further back, choose a revision from flotilla history ${name} with --to`,
    });
  }
  const { failure: _failure, extraHash: _extraHash, ...kept } = record;
  const turned = {
    ...kept,
    phase: "reverting" as const,
    reason: "rollback requested",
    restored: [],
  };
  const others = Object.values(record.before).filter((one) => one !== hash);
  const own = record.before[name];
  const previous = record.previous ?? (own === undefined || own === hash ? commonest(others) : own);
  if (previous === undefined) {
    throw new NodeError(
      "unit-differs",
      `cannot roll back ${name}: no earlier version is available`,
      {
        hint: `choose one from flotilla history ${name} with --to, or deploy its file`,
      },
    );
  }
  const before: Record<string, string> = {};
  for (const unit of [...units, name]) {
    const had = record.before[unit] ?? hash;
    before[unit] = had === hash || abandoned.includes(had) ? previous : had;
  }
  // An excuse applies only to the version on which the unit was out of service.
  const keepsTarget = (part: string): boolean => {
    const unit = record.given ? name : part;
    return before[unit] === record.before[unit];
  };
  return { ...turned, units, before, excused: (record.excused ?? []).filter(keepsTarget) };
}
