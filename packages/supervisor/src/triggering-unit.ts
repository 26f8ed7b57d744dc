import { StartLimit } from "./service/start-limit.js";
import { describeMissed } from "./settings/section-effects.js";
import { changeOf, stateOf } from "./target-unit.js";
import type { ActiveState, ServiceResult, UnitSubState } from "./types.js";
import type { ManagedUnit, UnitChange, UnitContext, UnitDefinition, UnitState } from "./unit.js";

const ACTIVE: Readonly<Partial<Record<UnitSubState, ActiveState>>> = {
  dead: "inactive",
  failed: "failed",
  "start-pre": "activating",
  "start-post": "activating",
  "stop-pre": "deactivating",
  "stop-post": "deactivating",
};

/**
 * Base class of timer, path and socket units. They wait for an event, start another unit, and wait
 * again once that unit has stopped.
 */
export abstract class TriggeringUnit implements ManagedUnit {
  readonly name: string;
  protected readonly context: UnitContext;
  protected definition: UnitDefinition;
  protected sub: UnitSubState = "dead";
  protected result: ServiceResult = "success";
  #starts: StartLimit;
  #stateChangedAt = 0;

  constructor(definition: UnitDefinition, context: UnitContext) {
    this.name = definition.model.name.name;
    this.definition = definition;
    this.context = context;
    this.#starts = startsOf(definition);
  }

  get active(): ActiveState {
    return ACTIVE[this.sub] ?? "active";
  }

  get state(): UnitState {
    return { ...stateOf(this.sub, this.#stateChangedAt), result: this.result };
  }

  /** The unit that it starts. */
  abstract get triggers(): string;

  start(accepted: () => void): void {
    accepted();
    this.result = "success";
    if (!this.#starts.admit(this.context.clock.steady())) {
      this.fail("start-limit-hit", "Start request repeated too quickly.");
      return;
    }
    const missed = describeMissed(this.definition.settings);
    if (missed !== undefined) this.log(missed);
    if (this.context.triggering.isLoaded(this.triggers)) this.enterActive();
    else this.fail("resources", `${this.triggers} is not loaded.`);
  }

  stop(accepted: () => void): void {
    accepted();
    this.retire();
    this.setState("dead");
  }

  /** There is nothing to reload, so this reports success at once. */
  reload(accepted: () => void): void {
    accepted();
    this.setState(this.sub);
  }

  resetFailed(): void {
    this.#starts.reset();
    this.result = "success";
    if (this.sub === "failed") this.setState("dead");
  }

  replace(definition: UnitDefinition): void {
    this.take(definition);
  }

  protected take(definition: UnitDefinition): void {
    const { startLimitBurst, startLimitIntervalMs } = this.definition.model.unit;
    const { unit } = definition.model;
    const isSame =
      unit.startLimitBurst === startLimitBurst &&
      unit.startLimitIntervalMs === startLimitIntervalMs;
    if (!isSame) this.#starts = startsOf(definition);
    this.definition = definition;
  }

  abstract adopt(saved: unknown): void;

  /**
   * Called before the triggered service's stop is announced, so that observers find this unit
   * ready.
   */
  async triggeredWillRest(): Promise<void> {}

  /** Called with each change of the triggered unit. */
  triggeredChanged({ startLimitHit }: UnitChange): void {
    const { limitResult } = this;
    if (!startLimitHit || !limitResult) this.checkTriggered();
    else if (this.active === "active") {
      this.fail(limitResult, `${this.triggers} hit its start limit.`);
    }
  }

  /** The failure result if the triggered unit hits its start limit; undefined to keep running. */
  protected readonly limitResult: ServiceResult | undefined;

  /** The variables that describe this trigger to the service it has started. */
  get causeVariables(): Readonly<Record<string, string>> {
    return {};
  }

  /** Starts waiting, and checks whether the trigger is already due. */
  protected abstract enterActive(): void;
  /** Stops waiting, without a change of state. */
  protected abstract retire(): void;

  /** Called when the triggered unit is inactive or failed again. */
  protected abstract onTriggeredDown(): void;

  /** Starts the triggered unit, and stays `running` until it stops. */
  protected trigger(): void {
    this.retire();
    const ended = (): void => this.checkTriggered();
    if (this.context.triggering.start(this.triggers, this.name, ended)) {
      if (this.sub !== "running") this.setState("running");
    } else this.fail("resources", `${this.triggers} cannot be started.`);
  }

  /** Checks the triggered unit. Also called after its jobs, which may not change its state. */
  checkTriggered(): void {
    const state = this.context.triggering.activeOf(this.triggers);
    if (this.sub === "running" && (state === "inactive" || state === "failed"))
      this.onTriggeredDown();
  }

  async usage(): Promise<undefined> {}

  async dispose(): Promise<void> {
    this.retire();
  }

  async abandon(): Promise<void> {
    this.retire();
  }

  protected fail(result: ServiceResult, message: string): void {
    this.log(message);
    this.retire();
    this.result = result;
    this.setState("failed");
  }

  protected setState(sub: UnitSubState): void {
    const before = this.active;
    this.sub = sub;
    this.#stateChangedAt = this.context.clock.now();
    this.context.onSavedState(this.savedState());
    this.context.onChange(changeOf(this, before));
  }

  protected savedState(): Readonly<Record<string, unknown>> {
    return { content: this.definition.content, sub: this.sub, result: this.result };
  }

  protected log(message: string): void {
    const { pid } = process;
    this.context.log({ source: "supervisor", identifier: "supervisor", pid, message });
  }
}

function startsOf({ model: { unit } }: UnitDefinition): StartLimit {
  return new StartLimit(unit.startLimitIntervalMs, unit.startLimitBurst);
}
