import { sleep } from "@flotilla/internal";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import { isFixedPort } from "./tcp-sockets.js";

/** The dependencies of {@link SuccessorPorts}. */
export interface SuccessorPortsOptions {
  readonly supervisor: Pick<Supervisor, "list" | "onChange">;
  /** Returns the TCP ports on which a unit listened before its planned replacement, if one is under way. */
  readonly formerPorts: (unit: string) => readonly number[];
  /** Returns the TCP ports on which a unit listens now. */
  readonly presentPorts: (unit: string) => Promise<readonly number[]>;
  readonly isHealthy: (unit: string) => boolean;
  /** The longest time for which a unit's ports are awaited. */
  readonly waitMs: number;
  /** Called when a unit's ports are no longer awaited. */
  readonly onChange: (unit: string) => void;
}

const POLL_MS = 100;
/** How long a unit that has opened some of its ports gets for the rest. An update may have dropped them. */
const REST_MS = 5_000;
/** How long after that its health check gets, before it is suspected of needing its clients. */
const HEALTH_MS = 5_000;

/**
 * Finds out when the successor of a replaced unit accepts connections. Without a health check a unit
 * counts as healthy once its process exists, and the clients that have waited for it would be refused.
 */
export class SuccessorPorts implements Disposable {
  readonly #options: SuccessorPortsOptions;
  readonly #stopListening: () => void;
  /** The active units. Each controller aborts when its unit stops. */
  readonly #active = new Map<string, AbortController>();
  readonly #awaited = new Set<string>();
  #onStillUnhealthy: ((unit: string) => void) | undefined;

  constructor(options: SuccessorPortsOptions) {
    this.#options = options;
    for (const { name } of options.supervisor.list().filter(isUp)) {
      this.#active.set(name, new AbortController());
    }
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
  }

  /** Tells whether a unit is active but does not listen yet. */
  areAwaited(unit: string): boolean {
    return this.#awaited.has(unit);
  }

  /** Calls back when a successor has listened for a while without becoming healthy. */
  onStillUnhealthy(listener: (unit: string) => void): void {
    this.#onStillUnhealthy = listener;
  }

  [Symbol.dispose](): void {
    this.#stopListening();
    for (const run of this.#active.values()) run.abort();
  }

  #follow(status: UnitStatus): void {
    const { name } = status;
    if (!isUp(status)) {
      this.#active.get(name)?.abort();
      this.#active.delete(name);
      this.#awaited.delete(name);
    } else if (!this.#active.has(name)) {
      const run = new AbortController();
      this.#active.set(name, run);
      const former = this.#options.formerPorts(name);
      if (former.length > 0) void this.#watch(name, former, run.signal);
    }
  }

  async #watch(unit: string, former: readonly number[], signal: AbortSignal): Promise<void> {
    this.#awaited.add(unit);
    await this.#untilListening(unit, former, signal);
    if (signal.aborted) return;
    this.#awaited.delete(unit);
    this.#options.onChange(unit);

    await sleep(HEALTH_MS, signal);
    if (!signal.aborted && !this.#options.isHealthy(unit)) this.#onStillUnhealthy?.(unit);
  }

  async #untilListening(
    unit: string,
    former: readonly number[],
    signal: AbortSignal,
  ): Promise<void> {
    let untilMs = performance.now() + this.#options.waitMs;
    while (!signal.aborted && performance.now() < untilMs) {
      const present = await this.#options.presentPorts(unit);
      if (hasAllPorts(former, present)) return;
      if (present.some(isFixedPort)) untilMs = Math.min(untilMs, performance.now() + REST_MS);
      await sleep(POLL_MS, signal);
    }
  }
}

/** Compares only the numbers of ports, because an update may have changed the ports themselves. */
function hasAllPorts(former: readonly number[], present: readonly number[]): boolean {
  return (
    present.length > 0 && present.filter(isFixedPort).length >= former.filter(isFixedPort).length
  );
}

function isUp({ active }: UnitStatus): boolean {
  return active === "active" || active === "reloading";
}
