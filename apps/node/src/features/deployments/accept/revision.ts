/** Turns an admitted `up` or rollback into the revision that it asks for. */

import { factsOf } from "../../../state/units/definitions.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import {
  isAutoscaled,
  type Origin,
  type RevisionRequest,
  type Statement,
  type UnitGroup,
} from "../../projects/index.js";
import { type Program, requireFile, type Step } from "../plan/program.js";
import type { Admitted } from "./handlers/handler.js";

type Files = Pick<Program, "tasks" | "files">;

/** Describes the revision of a request, for a project that has the `deployed` groups. */
export function revisionRequestOf(
  admitted: Admitted,
  statement: Statement,
  deployed: readonly UnitGroup[],
  view: ClusterView,
): RevisionRequest {
  const { id, program } = admitted;
  const { services, checkpoint, restoresData } = program.plan;
  return {
    deployment: id,
    origin: originOf(admitted),
    groups: groupsAfter(deployed, program, view),
    statement,
    services: services.map(({ service }) => service),
    dividesData: !!checkpoint?.revision || !!restoresData,
  };
}

function originOf({ caller, program, request }: Admitted): Origin {
  const { restores } = program.plan;
  const { provenance } = request.action === "up" ? request : {};
  const common = {
    author: caller.name,
    ...(caller.project !== undefined && { isLimited: true }),
    at: Date.now(),
    ...(provenance && { provenance }),
  };
  return restores ? { cause: "rollback", ...common, restores } : { cause: "up", ...common };
}

/** Returns the groups that a project has once a program has succeeded, sorted by name. */
export function groupsAfter(
  deployed: readonly UnitGroup[],
  { tasks, files }: Files,
  view: ClusterView,
): UnitGroup[] {
  const groups = new Map(
    deployed.map((group) => [group.name, { ...group, units: { ...group.units } }]),
  );
  const groupOf = new Map(
    deployed.flatMap(({ name, units }) => Object.keys(units).map((unit) => [unit, name])),
  );
  const unitsWith = (unit: string) => groups.get(groupOf.get(unit) ?? "")?.units ?? {};

  function define(name: string): void {
    const definition = requireFile(files, name);
    const service = factsOf(definition).compose?.service ?? "";
    const units = groups.get(name)?.units ?? {};
    groups.set(name, {
      name,
      service,
      definition,
      units,
      isAutoscaled: isAutoscaled(definition, view),
    });
  }

  for (const step of stepsOfSuccess(tasks)) {
    if (step.type === "rollout" || step.type === "reconfigure") define(step.unit);
    if (step.type === "put") {
      if (step.file !== undefined) define(step.file);
      for (const unit of step.units.filter((name) => !name.includes("@."))) {
        if (step.file !== undefined) groupOf.set(unit, step.file);
        unitsWith(unit)[unit] = step.desired;
      }
    }
    for (const unit of step.type === "destroy" ? step.units : []) {
      delete unitsWith(unit)[unit];
      groups.delete(unit);
    }
  }

  const byName = (a: string, b: string): number => (a < b ? -1 : 1);
  return [...groups.values()]
    .sort((a, b) => byName(a.name, b.name))
    .map((group) => {
      const units = Object.entries(group.units).sort(([a], [b]) => byName(a, b));
      return { ...group, units: Object.fromEntries(units) };
    });
}

/** Lists the steps that run if nothing fails, with those in the transaction that switches the data. */
function stepsOfSuccess(tasks: Program["tasks"]): Step[] {
  return tasks
    .filter(({ role }) => role !== "undo")
    .flatMap(({ steps }) => steps)
    .flatMap((step): readonly Step[] => (step.type === "data" ? (step.units ?? []) : [step]));
}
