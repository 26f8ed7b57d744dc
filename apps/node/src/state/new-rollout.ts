import type { UnitName } from "@flotilla/units";
import { NodeError } from "../errors.js";
import type { ClusterView } from "./cluster-view.js";
import { givenIn } from "./file-on.js";
import { instancesOf } from "./instances.js";
import type { RolloutRecord } from "./records.js";
import { unitHash, unknownUnit } from "./registry.js";
import { parseUnit } from "./unit-models.js";

/**
 * The record that starts a rollout of a template or unit. Throws NodeError if one is in progress or
 * the unit is unknown.
 */
export function newRollout(
  name: UnitName,
  content: string,
  strategy: RolloutRecord["strategy"],
  view: ClusterView,
): RolloutRecord {
  const last = view.rollouts.get(name.name)?.value;
  const phase = last?.phase;
  if (phase === "running" || phase === "reverting" || phase === "paused") {
    throw new NodeError("unit-differs", `a rollout of ${name.name} is ${phase}`, {
      hint: "wait for it, or turn it round with flotilla rollback",
    });
  }
  const own = view.units.get(name.name);
  const units = name.isTemplate ? instancesOf(name.name, view) : [name.name];
  // Instances may have been started from a file that the cluster was never given.
  if (own === undefined && (!name.isTemplate || units.length === 0)) throw unknownUnit(name.name);
  const before: Record<string, string> = {};
  const contents: Record<string, string> = { [unitHash(content)]: content };
  for (const unit of new Set([...units, name.name])) {
    const known = view.units.get(unit)?.value;
    if (known === undefined) continue;
    before[unit] = known.hash;
    contents[known.hash] = known.content;
  }
  // One that is, or becomes, no global unit has one place only.
  const byMachine =
    own !== undefined &&
    !name.isTemplate &&
    [own.value.content, content].every((text) => parseUnit(name.name, text).model?.fleet.global);
  // Machines keep what a rollout that failed gave them until it is their turn.
  const files = byMachine && last !== undefined ? givenIn(last, name.name, view) : {};
  for (const hash of Object.values(files)) {
    const kept = last?.contents[hash];
    if (kept !== undefined) contents[hash] = kept;
  }
  return {
    hash: unitHash(content),
    units,
    before,
    contents,
    strategy,
    ...(byMachine ? { given: { over: own.modRevision, files } } : {}),
    phase: "running",
    reason: "",
  };
}
