import { setTimeout as sleep } from "node:timers/promises";

/** Returns a function that waits until proxies have dropped a unit, or undefined if none watches it. */
export type ProxyDrain = (unit: string) => (() => Promise<unknown>) | undefined;

/** Resolves once this machine's proxy sends a leaving unit no new request, or `signal` aborts. */
export type LocalDrop = (unit: string, signal: AbortSignal) => Promise<void>;

/** The dependencies of {@link LeavingUnits}. */
export interface LeavingUnitsOptions {
  /** Tells whether a unit is active and an ingress route leads to it. */
  readonly isBackend: (unit: string) => boolean;
  /** Tells whether a unit's clients wait for its successor, and only this machine has a proxy. */
  readonly isReplacedAlone?: (unit: string) => boolean;
  /** Returns the wait for other proxies, if any must hear of the stop of an active unit. */
  readonly drainOf?: ProxyDrain;
  /** Publishes a unit's state, and resolves when it is stored. */
  readonly publish: (unit: string) => Promise<void>;
}

/** How long a stop waits for an unreachable store, in milliseconds. */
const PUBLISH_MS = 2_000;
/** The time for proxies to see the change and for short requests to finish, in milliseconds. */
const DRAIN_MS = 1_000;
/** The time for a request that the proxy has just assigned to a unit to reach it, in milliseconds. */
const TRANSIT_MS = 200;

/** Takes units out of ingress and other proxies before they are stopped or restarted. */
export class LeavingUnits {
  readonly #options: LeavingUnitsOptions;
  readonly #leaving = new Map<string, Promise<unknown>>();
  #localDrop: LocalDrop | undefined;

  constructor(options: LeavingUnitsOptions) {
    this.#options = options;
  }

  /** Lets a machine without peers ask its own proxy, so that waiting clients are spared the fixed drain. */
  confirmWith(localDrop: LocalDrop): void {
    this.#localDrop = localDrop;
  }

  has(unit: string): boolean {
    return this.#leaving.has(unit);
  }

  /** Resolves once no proxy sends requests to the unit. Its next published state ends the withdrawal. */
  async withdraw(unit: string): Promise<void> {
    const { isBackend, drainOf, publish } = this.#options;
    const ofIngress = isBackend(unit) ? () => this.#drainIngress(unit) : undefined;
    const drains = [ofIngress, drainOf?.(unit)].filter((drain) => drain !== undefined);
    if (!this.#leaving.has(unit) && drains.length > 0) {
      const drained = Promise.resolve()
        .then(() => Promise.race([publish(unit), sleep(PUBLISH_MS, undefined, { ref: false })]))
        .then(() => Promise.all(drains.map((drain) => drain())))
        .finally(() => this.#leaving.delete(unit));
      this.#leaving.set(unit, drained);
    }
    await this.#leaving.get(unit);
  }

  async #drainIngress(unit: string): Promise<void> {
    const localDrop = this.#options.isReplacedAlone?.(unit) ? this.#localDrop : undefined;
    if (localDrop === undefined) return await sleep(DRAIN_MS);

    await localDrop(unit, AbortSignal.timeout(DRAIN_MS));
    await sleep(TRANSIT_MS);
  }
}
