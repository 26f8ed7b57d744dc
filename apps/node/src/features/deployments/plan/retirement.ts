import { isClusterTimer } from "../../../state/runs/launch.js";
import { isOnDemand } from "../../projects/index.js";
import { withDependants } from "./dependants.js";
import { isTimer, namesOf } from "./names.js";
import { planReturn } from "./plan-return.js";
import type { Step } from "./program.js";
import type { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import { isDeployedOnDemand, isLive, type ProjectState, withStopped } from "./project-state.js";
import type { ServiceChange } from "./service-change.js";
import type { StartOrder } from "./start-order.js";
import { serviceNames, type Wanted } from "./wanted.js";

/** The units that must no longer run. */
export interface Ending {
  /** They are destroyed once the rest of the deployment has succeeded. */
  readonly retired: readonly ProjectUnit[];
  /** See {@link findDisabled}. */
  readonly disabled: readonly ProjectUnit[];
  /** See {@link findEnabled}. */
  readonly enabled: readonly ProjectUnit[];
  /** They stop later, when they join or leave a pod. */
  readonly regrouped: readonly ProjectUnit[];
  /** They start again after their `pre_start` hooks. As under Docker Compose, a failure leaves them down. */
  readonly interrupted: readonly ProjectUnit[];
}

/** Returns the launched units that are wanted only on demand. A service that is kept as it is has none. */
export function findDisabled(
  services: readonly Wanted[],
  order: StartOrder,
  { units }: ProjectState,
): ProjectUnit[] {
  const onDemand = services
    .filter(({ desired, recreate }) => desired === undefined && recreate !== "never")
    .flatMap(({ service, onDemand, onDemandMembers = [] }) =>
      onDemand ? service : onDemandMembers,
    );
  return units
    .filter(({ service, desired }) => desired === "launched" && onDemand.includes(service))
    .filter(({ name }) => !order.isTimed(name));
}

/** Returns the jobs that have run once on demand, and that the folder now starts. They need a new run. */
export function findEnabled(services: readonly Wanted[], state: ProjectState): ProjectUnit[] {
  const started = services
    .filter(({ desired }) => desired === undefined)
    .flatMap((wanted) => serviceNames([wanted]).filter((name) => !isOnDemand(name, wanted)));
  return state.units.filter(
    (unit) => unit.runsOnce && started.includes(unit.service) && isDeployedOnDemand(unit, state),
  );
}

/**
 * Stops units before any service changes, because a successor may need their ports or their data. The units
 * that systemd would stop with them stop too, and the services start those again.
 */
export class Retirement {
  readonly #disabled: readonly ProjectUnit[];
  readonly #interrupted: readonly ProjectUnit[];
  readonly #stopped: readonly ProjectUnit[];
  readonly #state: ProjectState;

  constructor({ retired, disabled, enabled, regrouped, interrupted }: Ending, state: ProjectState) {
    this.#disabled = disabled;
    this.#interrupted = interrupted;
    this.#state = state;
    this.#stopped = withDependants(
      [...retired, ...disabled, ...enabled, ...regrouped, ...interrupted],
      state,
    ).filter((unit) => unit.desired === "launched" && !regrouped.includes(unit));
  }

  /** Returns the project as the services find it. */
  stateAfterStop(): ProjectState {
    return withStopped(this.#state, this.#stopped);
  }

  /** Adds the task that stops the units, if there are any, and returns its index. All services must wait for it. */
  addStop(builder: ProgramBuilder): number | undefined {
    if (this.#stopped.length === 0) return undefined;
    for (const unit of this.#stopped) if (unit.role === "container") builder.note(unit, "stop");

    // A pod takes its containers along. Timers stop first, or they could launch a job again.
    const names = namesOf(this.#stopped);
    const roots = namesOf(this.#stopped.filter(({ pod = "" }) => !names.includes(pod)));
    const timersFirst = new Set([...roots.filter(isTimer), ...roots]);
    const unloaded = this.#disabled.filter(({ model }) => model && isClusterTimer(model));
    const steps: Step[] = [
      ...builder.stopTimeout(this.#stopped),
      { type: "put", units: [...timersFirst], desired: "loaded" },
      { type: "put", units: namesOf(unloaded), desired: "inactive" },
      { type: "await", until: "stopped", units: names },
    ];
    const after = builder.afterAll();
    return builder.add({ service: "", action: "stop", deadlineMs: builder.stopMs, after, steps });
  }

  /** Adds the task that undoes these changes if any task since `stopTask` fails, and a running unit has stopped. */
  addReturn(builder: ProgramBuilder, stopTask: number, changes: readonly ServiceChange[]): void {
    const hasStoppedWork = this.#stopped
      .filter((unit) => !this.#interrupted.includes(unit))
      .some((unit) => unit.role !== "timer" && isLive(unit));
    if (!hasStoppedWork || changes.some(({ wanted }) => !wanted.update.revert)) return;

    const watched = builder.afterAll().slice(stopTask);
    builder.add({
      service: "",
      action: "none",
      deadlineMs: builder.stopMs,
      after: watched.map(({ task }) => ({ task, required: false })),
      steps: [],
      revert: planReturn(changes, this.#state),
    });
  }
}
