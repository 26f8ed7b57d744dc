import type { Revert, Step } from "./program.js";
import type { ProjectUnit } from "./project-reader.js";
import { hasStatus, isLive, type ProjectState } from "./project-state.js";
import type { Wanted } from "./wanted.js";

/** A change in which services join or leave a pod. */
export interface Reshaping {
  readonly replaced: readonly ProjectUnit[];
  readonly successors: readonly Wanted[];
  /** The containers that it starts. */
  readonly launched: readonly string[];
}

/** Plans the way back from the successors to the units that they have replaced. */
export function planRevert(
  { replaced, successors, launched }: Reshaping,
  { units }: ProjectState,
): Pick<Revert, "steps" | "files"> {
  const kept = units.filter((one) => !replaced.includes(one));
  const keptAs = (name: string): ProjectUnit | undefined => kept.find((one) => one.name === name);
  // A pod that a service joins is updated, so another update takes that service out again.
  const updated = successors.filter(({ unit }) => keptAs(unit));
  const created = successors.filter((one) => !updated.includes(one));
  const timers = successors.flatMap(({ timer }) =>
    timer && !keptAs(timer.unit) ? timer.unit : [],
  );
  const added = created.flatMap((one) => [one, ...one.members]).flatMap((one) => one.instances);
  const before = replaced.filter(({ role }) => role !== "extra");
  const whole = before.filter(({ pod }) => pod === undefined);
  const running = before.filter((one) => one.role === "container" && isLive(one));
  const pods = whole.filter(({ role }) => role === "pod");
  return {
    files: Object.fromEntries([
      ...whole.map(({ hash, content }) => [hash, content]),
      ...updated.map(({ unit }) => [unit, keptAs(unit)?.content]),
    ]),
    steps: [
      { type: "refuse-stopped", units: launched },
      ...updated.flatMap(updateBack),
      { type: "destroy", units: [...timers, ...created.map(({ unit }) => unit)], keepsHomes: true },
      { type: "await", until: "gone", units: [...new Set([...added, ...namesOf(before)])] },
      ...whole.map((unit) => putBack(unit, before)),
      { type: "await", until: "ready", units: namesOf(running), pods: namesOf(pods) },
    ],
  };
}

/** The steps restart nothing if the pod's own update has been reverted, or has not begun. */
function updateBack({ unit, update: { atOnce, deadlineMs } }: Wanted): Step[] {
  const strategy = { atOnce, deadlineMs, healthyMs: 0, revert: false, canaries: 0 };
  return [
    { type: "await-idle", unit },
    { type: "rollout", unit, strategy, undo: false },
    { type: "await-rollout", unit, undo: false, hasData: false, isBrief: false },
  ];
}

/** Returns the step that puts a unit back on its machine. What did not run is not started. */
function putBack(unit: ProjectUnit, all: readonly ProjectUnit[]): Step {
  const { name, hash, desired, target } = unit;
  const inside = all.filter(({ pod }) => pod === name);
  const exited = inside.filter((one) => !isLive(one) && hasStatus(one, "completed", "exited"));
  return {
    type: "put",
    units: [name],
    file: hash,
    desired: desired === "launched" && !isLive(unit) ? "loaded" : desired,
    hasRun: true,
    begun: namesOf(inside.filter(isLive)),
    exited: namesOf(exited),
    keeps: namesOf(inside.filter((one) => !isLive(one) && !exited.includes(one))),
    ...(target && { machines: { [name]: target } }),
  };
}

function namesOf(units: readonly ProjectUnit[]): string[] {
  return units.map(({ name }) => name);
}
