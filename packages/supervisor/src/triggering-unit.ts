import { StartLimit } from "./service/start-limit.js";
import { describeMissed } from "./settings/section-effects.js";
import { changeOf, stateOf } from "./target-unit.js";
import type { ActiveState, ServiceResult, UnitSubState } from "./types.js";
import type {
  ManagedUnit,
  UnitChange,
  UnitDefinition,
  UnitState,
  UnitSurroundings,
} from "./unit.js";

const ACTIVE: Readonly<Partial<Record<UnitSubState, ActiveState>>> = {
  dead: "inactive",
  failed: "failed",
  "start-pre": "activating",
  "start-post": "activating",
  "stop-pre": "deactivating",
  "stop-post": "deactivating",
};

/**
 * What timers, paths and sockets have in common: they wait, start another unit when it is time, and
 * wait again when that unit has come to rest.
 */
export abstract class TriggeringUnit implements ManagedUnit {
  readonly name: string;
  protected readonly surroundings: UnitSurroundings;
  protected definition: UnitDefinition;
  protected sub: UnitSubState = "dead";
  protected result: ServiceResult = "success";
  #starts: StartLimit;
  #stateChangedAt = 0;

  constructor(definition: UnitDefinition, surroundings: UnitSurroundings) {
    this.name = definition.model.name.name;
    this.definition = definition;
    this.surroundings = surroundings;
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
    if (!this.#starts.admit(this.surroundings.clock.steady())) {
      this.fail("start-limit-hit", "Start request repeated too quickly.");
      return;
    }
    const missed = describeMissed(this.definition.settings);
    if (missed !== undefined) this.log(missed);
    if (this.surroundings.triggering.isLoaded(this.triggers)) this.enterActive();
    else this.fail("resources", `${this.triggers} is not loaded.`);
  }

  stop(accepted: () => void): void {
    accepted();
    this.retire();
    this.setState("dead");
  }

  /** There is nothing to reload: it is told as done. */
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

  abstract adopt(image: unknown): void;

  /** Called before anybody hears that the triggered service rests. Whoever hears it finds this one ready. */
  async triggeredWillRest(): Promise<void> {}

  /** Called with each change of the triggered unit. */
  triggeredChanged({ startLimitHit }: UnitChange): void {
    const { limitResult } = this;
    if (!startLimitHit || !limitResult) this.lookAtTriggered();
    else if (this.active === "active") {
      this.fail(limitResult, `${this.triggers} hit its start limit.`);
    }
  }

  /** What it fails with when the other unit's start limit is hit; undefined where it goes on all the same. */
  protected readonly limitResult: ServiceResult | undefined;

  /** What a service that it has just started is told of it. */
  get causeVariables(): Readonly<Record<string, string>> {
    return {};
  }

  /** Begins to wait, with a first look whether it is time already. */
  protected abstract enterActive(): void;
  /** Stops waiting, without a change of state. */
  protected abstract retire(): void;

  /** The triggered unit has come to rest again. */
  protected abstract rested(): void;

  /** Starts the other unit, and is `running` until that rests again. */
  protected trigger(): void {
    this.retire();
    const ended = (): void => this.lookAtTriggered();
    if (this.surroundings.triggering.start(this.triggers, this.name, ended)) {
      if (this.sub !== "running") this.setState("running");
    } else this.fail("resources", `${this.triggers} cannot be started.`);
  }

  /** Called, too, when a job of the triggered unit is over: that may have changed nothing. */
  lookAtTriggered(): void {
    const state = this.surroundings.triggering.activeOf(this.triggers);
    if (this.sub === "running" && (state === "inactive" || state === "failed")) this.rested();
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
    this.#stateChangedAt = this.surroundings.clock.now();
    this.surroundings.onImage(this.image());
    this.surroundings.onChange(changeOf(this, before));
  }

  protected image(): Readonly<Record<string, unknown>> {
    return { content: this.definition.content, sub: this.sub, result: this.result };
  }

  protected log(message: string): void {
    const { pid } = process;
    this.surroundings.log({ source: "supervisor", identifier: "supervisor", pid, message });
  }
}

function startsOf({ model: { unit } }: UnitDefinition): StartLimit {
  return new StartLimit(unit.startLimitIntervalMs, unit.startLimitBurst);
}
