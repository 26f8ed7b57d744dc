import { withDependants } from "./dependants.js";
import { isTimer, namesOf } from "./names.js";
import { addRemovals } from "./plan-removal.js";
import { planReturn } from "./plan-return.js";
import type { Step } from "./program.js";
import type { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import { isLive, type ProjectState, withStopped } from "./project-state.js";
import type { ServiceChange } from "./service-change.js";
import type { StartOrder } from "./start-order.js";
import { idleStateOf, type Wanted } from "./wanted.js";

/**
 * Plans for the units that must no longer run: those that an `up` retires, and those that it wants only on
 * demand. They stop first, because a successor may need their ports or their data. The retired ones are
 * destroyed last, so that they can return if the deployment fails.
 */
export class Retirement {
  readonly #retired: readonly ProjectUnit[];
  /** The services that are launched, but wanted only on demand. */
  readonly #disabled: readonly Wanted[];
  /** Their units, the retired ones, and all that stop with them. */
  readonly #stopped: readonly ProjectUnit[];
  readonly #state: ProjectState;
  /** The index of the task that stops them, once that is planned. */
  #stopTask: number | undefined;

  constructor(
    retired: readonly ProjectUnit[],
    services: readonly Wanted[],
    order: StartOrder,
    state: ProjectState,
  ) {
    const launched = state.units.filter(({ desired }) => desired === "launched");
    const launchedNames = namesOf(launched);
    this.#retired = retired;
    this.#state = state;
    this.#disabled = services
      .filter(({ onDemand, desired }) => onDemand && desired === undefined)
      .filter((wanted) => launchedNames.includes(wanted.unit) && !order.isTimed(wanted));

    const disabledNames = this.#disabled.map(({ unit }) => unit);
    const disabled = launched.filter(({ name }) => disabledNames.includes(name));
    const reached = withDependants([...retired, ...disabled], state);
    this.#stopped = launched.filter((unit) => reached.includes(unit));
  }

  /** Returns the project as the services find it. */
  stateAfterStop(): ProjectState {
    return withStopped(this.#state, this.#stopped);
  }

  /** Tells whether a service is stopped because it is wanted only on demand. */
  disables(wanted: Wanted): boolean {
    return this.#disabled.includes(wanted);
  }

  /** Adds the task that stops the units. All services must wait for it. */
  addStop(builder: ProgramBuilder): void {
    if (this.#stopped.length === 0) return;
    for (const unit of this.#stopped) if (unit.role === "container") builder.note(unit, "stop");

    // Timers stop first, or they could launch a job again.
    const whole = namesOf(this.#stopped.filter(({ pod }) => pod === undefined));
    const timersFirst = new Set([...whole.filter(isTimer), ...whole]);
    const inactive = this.#disabled.filter((wanted) => idleStateOf(wanted) === "inactive");
    const steps: Step[] = [
      ...builder.stopTimeout(this.#stopped),
      { type: "put", units: [...timersFirst], desired: "loaded" },
      { type: "put", units: inactive.map(({ unit }) => unit), desired: "inactive" },
      { type: "await", until: "stopped", units: namesOf(this.#stopped) },
    ];
    const after = builder.afterAll();
    this.#stopTask = builder.add({
      service: "",
      action: "stop",
      deadlineMs: builder.stopMs,
      after,
      steps,
    });
  }

  /** Adds the way back, and the tasks that destroy the retired units. Call it after adding the services. */
  addEnd(builder: ProgramBuilder, changes: readonly ServiceChange[]): void {
    const mayRevert = changes.every(({ wanted }) => wanted.update.revert);
    if (this.#stopTask !== undefined && mayRevert && this.#retired.some(isLive)) {
      const watched = builder.afterAll().slice(this.#stopTask);
      builder.add({
        service: "",
        action: "none",
        deadlineMs: builder.stopMs,
        after: watched.map(({ task }) => ({ task, required: false })),
        steps: [],
        revert: planReturn(changes, this.#state),
      });
    }
    addRemovals(builder, this.#retired, this.#state);
  }
}
