import type { UnitModel } from "@flotilla/units";
import type { Clock } from "../clock.js";
import type { PreparationHook } from "./hook.js";
import { Preparation, type PreparationOptions } from "./preparation.js";

/** Runs the hooks of a supervisor, one preparation at a time for each unit name. */
export class Preparer {
  readonly #hooks: readonly PreparationHook[];
  readonly #clock: Clock;
  /** Resolves when the newest preparation of a unit has been released or abandoned. */
  readonly #last = new Map<string, Promise<void>>();

  constructor(hooks: readonly PreparationHook[], clock: Clock) {
    this.#hooks = hooks;
    this.#clock = clock;
  }

  /** True if a service has a preparation phase. */
  isNeeded(model: UnitModel): boolean {
    return (model.container ?? model.pod) !== undefined || this.#hooksOf(model).length > 0;
  }

  /** Starts the hooks once the unit's previous preparation has been released. */
  begin(options: Omit<PreparationOptions, "hooks" | "previous" | "clock">): Preparation {
    const { name } = options.model.name;
    const preparation = new Preparation({
      ...options,
      hooks: this.#hooksOf(options.model),
      previous: this.#last.get(name),
      clock: this.#clock,
    });
    const finished: Promise<void> = preparation.finished.then(() => {
      if (this.#last.get(name) === finished) this.#last.delete(name);
    });
    this.#last.set(name, finished);
    return preparation;
  }

  /** Resolves when all preparations so far have been released or abandoned. */
  async finished(): Promise<void> {
    await Promise.all(this.#last.values());
  }

  #hooksOf(model: UnitModel): readonly PreparationHook[] {
    return this.#hooks.filter((hook) => hook.applies?.(model) ?? true);
  }
}
