import type { DeploymentFailure } from "@flotilla/client";
import { serviceOfUnitName } from "@flotilla/internal/compose";
import type { StartCondition } from "@flotilla/units";
import {
  isHopeless,
  namesOf,
  unmetConditions,
  waitOf,
} from "../../../state/ordering/start-conditions.js";
import { recordedRunOf } from "../../../state/runs/run-record.js";
import type { ProjectUnit } from "../plan/project-reader.js";
import { hasStatus } from "../plan/project-state.js";
import { UNPLACED, UNPLACED_MS } from "../plan/unplaced.js";
import type { StepRun } from "./step-run.js";

const GOALS = { started: "start", healthy: "be healthy", completed: "complete" };

/** Returns the failure of a container whose first start waits for a condition that cannot be met. */
export function blockedStart(unit: ProjectUnit, run: StepRun): DeploymentFailure | undefined {
  const { name, model, service, containers } = unit;
  const { view } = run;
  const isWaiting = containers.some(({ state }) => state !== undefined && !state.launched);
  if (!isWaiting || unit.desired !== "launched") return undefined;
  if (waitOf(recordedRunOf(view, name)) !== "conditions") return undefined;

  const unmet = model ? unmetConditions(model, view) : [];
  const hopeless = unmet.filter((condition) => isHopeless(condition, view));
  return dependencyFailure(hopeless, `cannot start ${service}`, run);
}

/** Returns the failure for the first of these conditions that waiting will not meet. */
export function dependencyFailure(
  unmet: readonly StartCondition[],
  operation: string,
  run: StepRun,
): DeploymentFailure | undefined {
  const { view, reader, project, memory, nowMs } = run;
  for (const condition of unmet) {
    const service = serviceOf(condition, run);
    const launched = namesOf(condition.unit, view)
      .flatMap((name) => reader.unit(project, name) ?? [])
      .filter(({ desired }) => desired === "launched");
    const fail = (reason: string, hint: string): DeploymentFailure => ({
      code: "service-failed",
      message: `${operation}: it waits for ${describeCondition(condition, run)}, but ${service} ${reason}`,
      hint,
    });

    if (isHopeless(condition, view)) {
      const up = `in the project's directory, run flotilla compose -p ${project} up ${service} first`;
      if (launched.some((unit) => hasStatus(unit, "failed"))) {
        const rollback = `if a release has broken it, flotilla compose -p ${project} rollback --dry-run shows the way back`;
        return fail("has failed", `${up}; ${rollback}`);
      }
      return fail(launched.length > 0 ? "has ended" : "is not running", up);
    }
    const hasNoMachine = launched.every(({ containers }) => containers[0]?.status === "unplaced");
    const isOverdue = nowMs - memory.sinceMs > UNPLACED_MS;
    if (hasNoMachine && launched[0] && isOverdue && run.planner.slowMachines().length === 0) {
      return fail(
        UNPLACED,
        `flotilla explain ${launched[0].name} shows why; to deploy without ${service}, remove it from depends_on`,
      );
    }
  }
  return undefined;
}

function serviceOf({ unit }: StartCondition, { project }: StepRun): string {
  return serviceOfUnitName(project, unit);
}

/** Describes a condition, as in "db to be healthy". */
export function describeCondition(condition: StartCondition, run: StepRun): string {
  return `${serviceOf(condition, run)} to ${GOALS[condition.state]}`;
}
