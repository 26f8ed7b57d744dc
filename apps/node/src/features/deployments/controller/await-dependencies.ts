import { isOneOf } from "@flotilla/internal";
import type { StartCondition, UnitModel } from "@flotilla/units";
import { unmetConditions } from "../../../state/ordering/start-conditions.js";
import { factsOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import { templateOf } from "../plan/names.js";
import { inTime } from "./await-containers.js";
import { dependencyFailure, describeCondition } from "./dependencies.js";
import type { Outcome, StepRun } from "./step-run.js";

/**
 * Delays an update until the new version's start conditions are met, so that it does not stop
 * running containers whose successors could not start. Returns undefined if the task may begin.
 */
export function awaitDependencies(run: StepRun): Outcome | undefined {
  const { view, task, files } = run;
  const { unit = "", action, service } = task;
  if (!isOneOf(action, ["update", "replace"]) || files[unit] === undefined) return undefined;

  const { model } = factsOf(files[unit], unit);
  const unmet = unmetOutside(model, run);
  const [first] = unmet;
  if (first === undefined) return undefined;

  // The containers have the same names inside and outside a pod.
  const templates = (model ? withContainers(model) : []).map(({ name }) => name.name);
  const isRunning = (name: string): boolean =>
    templates.includes(templateOf(name)) &&
    [...(view.states.get(name)?.values() ?? [])].some(({ value }) => value.mainPid > 0);
  if (![...view.states.keys()].some(isRunning)) return undefined;

  const failure = dependencyFailure(unmet, `cannot update ${service}`, run);
  const kept = `${service} keeps running as it was`;
  if (failure) return { type: "fail", failure: { ...failure, details: [kept] } };
  return inTime(run, describeCondition(first, run), { details: [kept] });
}

/**
 * Returns a unit's unmet start conditions, except those between the containers of its pod, which
 * are replaced together.
 */
function unmetOutside(model: UnitModel | undefined, { view }: StepRun): StartCondition[] {
  const parts = model ? withContainers(model) : [];
  return parts
    .flatMap((part) => unmetConditions(part, view))
    .filter(({ unit }) => !parts.some(({ name }) => name.name === unit));
}
