import { namesOf } from "./names.js";
import { completedRun, RESUMED, runsFor } from "./planned-runs.js";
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
  const surviving = new Map(
    units.filter((unit) => !replaced.includes(unit)).map((unit) => [unit.name, unit]),
  );

  // A successor that existed before is a pod that a service has joined. It is updated back.
  const updated = successors.filter(({ unit }) => surviving.has(unit));

  // The other successors are destroyed, with their new timers.
  const created = successors.filter(({ unit }) => !surviving.has(unit));
  const timers = successors
    .flatMap(({ timer }) => timer?.unit ?? [])
    .filter((name) => !surviving.has(name));
  const added = created
    .flatMap((wanted) => [wanted, ...wanted.members])
    .flatMap(({ instances }) => instances);

  // The replaced units are written again. A pod brings its containers back itself.
  const before = replaced.filter(({ role }) => role !== "extra");
  const rewritten = before.filter(({ pod }) => pod === undefined);
  const running = before.filter((unit) => unit.role === "container" && isLive(unit));
  const pods = rewritten.filter(({ role }) => role === "pod");

  return {
    files: Object.fromEntries([
      ...rewritten.map(({ hash, definition }) => [hash, definition]),
      ...updated.map(({ unit }) => [unit, surviving.get(unit)?.definition]),
    ]),
    steps: [
      { type: "refuse-stopped", units: launched },
      ...updated.flatMap(updateBack),
      { type: "destroy", units: [...timers, ...created.map(({ unit }) => unit)], keepsHomes: true },
      { type: "await", until: "gone", units: [...new Set([...added, ...namesOf(before)])] },
      ...rewritten.map((unit) => putBack(unit, before)),
      { type: "await", until: "ready", units: namesOf(running), pods: namesOf(pods) },
    ],
  };
}

/**
 * Returns the steps that roll a pod's earlier file out again. They restart nothing if the pod's own
 * update has been reverted, or has not begun.
 */
export function updateBack({ unit, update: { atOnce, deadlineMs } }: Wanted): Step[] {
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
  const members = all.filter(({ pod }) => pod === name);
  const exited = members.filter(
    (member) => !isLive(member) && hasStatus(member, "completed", "exited"),
  );
  return {
    type: "put",
    units: [name],
    file: hash,
    desired: desired === "launched" && !isLive(unit) ? "loaded" : desired,
    runs: {
      ...runsFor([name, ...namesOf(members.filter(isLive))], RESUMED),
      ...runsFor(namesOf(exited), completedRun()),
    },
    keeps: namesOf(members.filter((member) => !isLive(member) && !exited.includes(member))),
    ...(target && { machines: { [name]: target } }),
  };
}
