import { setTimeout as sleep } from "node:timers/promises";
import type { UnitModel } from "@flotilla/units";
import { conditionsOf } from "../../state/ordering/start-conditions.js";
import { withContainers } from "../../state/units/pods.js";
import { withTemplate } from "../../state/view/topics.js";

/** Longer than a shutdown waits for an extra instance. It also ends a cycle of dependencies. */
const DEPENDANTS_MS = 50_000;

/**
 * Orders the units that leave a machine together, as in a shutdown. A database keeps serving until its
 * dependants have finished their requests, and until their extra instances have started.
 */
export class DependantsFirst {
  /** The preparations for a stop that are in progress, each with its unit or that unit's pod. */
  readonly #preparations = new Map<Promise<void>, UnitModel>();

  /** Makes a unit's dependencies wait for its preparation. */
  async track(unit: UnitModel, preparation: Promise<void>): Promise<void> {
    this.#preparations.set(preparation, unit);
    try {
      await preparation;
    } finally {
      this.#preparations.delete(preparation);
    }
  }

  /** Resolves once the leaving units whose WaitFor= names this one are ready to stop. */
  async untilUnneeded(unit: UnitModel): Promise<void> {
    const names = withContainers(unit).flatMap(({ name }) => withTemplate(name.name));
    const awaited = [...this.#preparations]
      .filter(([, other]) => !withTemplate(other.name.name).some((name) => names.includes(name)))
      .filter(([, other]) =>
        conditionsOf(other).some((condition) => names.includes(condition.unit)),
      )
      .map(([preparation]) => preparation);
    if (awaited.length === 0) return;
    await Promise.race([
      Promise.allSettled(awaited),
      sleep(DEPENDANTS_MS, undefined, { ref: false }),
    ]);
  }
}
