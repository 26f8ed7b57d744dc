import { describeMissed } from "./settings/section-effects.js";
import type { ActiveState, UnitSubState } from "./types.js";
import type { ManagedUnit, UnitChange, UnitContext, UnitDefinition, UnitState } from "./unit.js";

/** A target or a slice: a point in the order of starts that is either reached or not. */
export class TargetUnit implements ManagedUnit {
  readonly name: string;
  readonly #context: UnitContext;
  #definition: UnitDefinition;
  #reached = false;
  #stateChangedAt = 0;

  constructor(definition: UnitDefinition, context: UnitContext) {
    this.name = definition.model.name.name;
    this.#definition = definition;
    this.#context = context;
  }

  get active(): ActiveState {
    return this.#reached ? "active" : "inactive";
  }

  get state(): UnitState {
    return stateOf(this.#reached ? "active" : "dead", this.#stateChangedAt);
  }

  start(accepted: () => void): void {
    accepted();
    const message = describeMissed(this.#definition.settings);
    const { pid } = process;
    if (message !== undefined && !this.#reached) {
      this.#context.log({ source: "supervisor", identifier: "supervisor", pid, message });
    }
    this.#setReached(true);
  }

  stop(accepted: () => void): void {
    accepted();
    this.#setReached(false);
  }

  /** A target has nothing to reload, so this reports success at once. */
  reload(accepted: () => void): void {
    accepted();
    this.#setReached(this.#reached);
  }

  /** A target never fails. */
  resetFailed(): void {}

  replace(definition: UnitDefinition): void {
    this.#definition = definition;
  }

  adopt(saved: unknown): void {
    this.#reached = saved === true;
  }

  async usage(): Promise<undefined> {}

  async dispose(): Promise<void> {}

  async abandon(): Promise<void> {}

  #setReached(reached: boolean): void {
    const before = this.active;
    this.#reached = reached;
    this.#stateChangedAt = this.#context.clock.now();
    this.#context.onSavedState(reached);
    this.#context.onChange(changeOf(this, before));
  }
}

/** Describes a simple unit's state change, or its completion of a request. */
export function changeOf({ name, active, state }: ManagedUnit, before: ActiveState): UnitChange {
  const { sub, result } = state;
  return { name, before, after: active, sub, result, willRestart: false, reloadResult: "success" };
}

/** The state of a unit that has no processes. */
export function stateOf(sub: UnitSubState, stateChangedAt: number): UnitState {
  return {
    sub,
    result: "success",
    mainPid: 0,
    statusText: "",
    exit: undefined,
    restarts: 0,
    stateChangedAt,
    willRestart: false,
  };
}
