// A unit does not start if one that it requires was stopped after its own request to start. A rollout keeps
// that request, so a file that begins to require a stopped job would leave the unit and its dependants down.
import type { Compare, RequestOp } from "@flotilla/kv";
import { NEEDS, namedBy, type UnitModel } from "@flotilla/units";
import {
  stoppedDependency,
  stoppedDependencyWith,
} from "../../../state/ordering/stopped-dependency.js";
import { modelOf } from "../../../state/placement/ties.js";
import { encodeRecord } from "../../../state/records.js";
import { withContainers } from "../../../state/units/pods.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { StepRun } from "./step-run.js";

/** Writes, and their conditions. */
interface Renewal {
  readonly compare: Compare[];
  readonly writes: RequestOp[];
}

/**
 * Writes the desired state of each unit again that only the deployment's new files would keep from starting.
 * The value stays the same, so no run begins. `updated` is the unit whose rollout is about to begin.
 */
export function renewRequests(updated: string, run: StepRun): Renewal {
  const renewal: Renewal = { compare: [], writes: [] };
  if (!gainsRequirement(updated, run)) return renewal;

  const { keys, view, models, reader, project } = run;
  const nextModels = modelsOfProgram(run);
  const nextModelOf = (unit: string): UnitModel | undefined =>
    nextModels.get(unit) ?? modelOf(unit, view, models);

  for (const { name } of reader.units(project)) {
    const desired = view.desired.get(name);
    if (desired?.value.state !== "launched") continue;
    const isHeldNow = stoppedDependency(name, view, models) !== undefined;
    const willBeHeld = stoppedDependencyWith(name, view, nextModelOf) !== undefined;
    if (isHeldNow || !willBeHeld) continue;

    renewal.compare.push(unchanged(keys.desired(name), desired.modRevision));
    renewal.writes.push(putOp(keys.desired(name), encodeRecord("desired", desired.value)));
  }
  return renewal;
}

/** Tells whether a unit's new file requires a unit that its stored file does not. */
function gainsRequirement(unit: string, { view, models, files }: StepRun): boolean {
  const stored = requirementsOf(modelOf(unit, view, models));
  const next = requirementsOf(parseUnit(unit, files[unit] ?? "").model);
  return next.some((other) => !stored.includes(other));
}

function requirementsOf(model: UnitModel | undefined): string[] {
  return (model ? withContainers(model) : []).flatMap((member) => namedBy(member, NEEDS));
}

/** Returns the models of the deployment's files, and of the containers in its pods, by name. */
function modelsOfProgram({ files }: StepRun): Map<string, UnitModel> {
  const models = Object.entries(files)
    .flatMap(([unit, content]) => parseUnit(unit, content).model ?? [])
    .flatMap(withContainers);
  return new Map(models.map((model) => [model.name.name, model]));
}
