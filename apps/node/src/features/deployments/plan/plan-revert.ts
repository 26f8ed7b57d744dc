import { templateOf } from "./names.js";
import type { Revert, Step } from "./program.js";
import type { ProjectUnit } from "./project-reader.js";
import { hasStatus, isLive, type ProjectState } from "./project-state.js";
import type { Wanted } from "./wanted.js";

/** Plans the way back from services that have joined or left a pod to the units that they have replaced. */
export function planRevert(
  replaced: readonly ProjectUnit[],
  successors: readonly Wanted[],
  { units }: ProjectState,
): Pick<Revert, "steps" | "files"> {
  const templates = successors.map(({ unit }) => unit);
  // A pod that a service joins is not replaced, but must lose that service again.
  const before = units.filter(
    (one) =>
      one.role !== "extra" &&
      (replaced.includes(one) || templates.includes(templateOf(one.pod ?? one.name))),
  );
  const whole = before.filter(({ pod }) => pod === undefined);
  const added = successors.flatMap((one) =>
    [one, ...one.members].flatMap(({ instances }) => instances),
  );
  const running = before.filter((one) => one.role === "container" && isLive(one));
  const pods = whole.filter(({ role }) => role === "pod");
  return {
    files: Object.fromEntries(whole.map(({ hash, content }) => [hash, content])),
    steps: [
      { type: "destroy", units: templates },
      { type: "await", until: "gone", units: [...new Set([...added, ...namesOf(before)])] },
      ...whole.map((unit) => putBack(unit, before)),
      { type: "await", until: "ready", units: namesOf(running), pods: namesOf(pods) },
    ],
  };
}

/** Returns the step that puts a unit back on its machine. What did not run is not started. */
function putBack(unit: ProjectUnit, all: readonly ProjectUnit[]): Step {
  const { name, hash, desired, target } = unit;
  const idle = all.filter((one) => one.pod === name && !isLive(one));
  const exited = idle.filter((one) => hasStatus(one, "completed"));
  return {
    type: "put",
    units: [name],
    file: hash,
    desired: desired === "launched" && !isLive(unit) ? "loaded" : desired,
    hasRun: true,
    keeps: namesOf(idle.filter((one) => !exited.includes(one))),
    exited: namesOf(exited),
    ...(target && { machines: { [name]: target } }),
  };
}

function namesOf(units: readonly ProjectUnit[]): string[] {
  return units.map(({ name }) => name);
}
