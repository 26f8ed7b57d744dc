/** The collaborators of {@link PeerMonitor}. */
export interface PeerMonitorOptions {
  /** Returns the subnets to probe, by machine ID. */
  readonly targets: () => ReadonlyMap<string, string>;
  readonly probe: (subnet: string, timeoutMs: number) => Promise<boolean>;
  readonly onChange: (machine: string, isReachable: boolean) => void;
}

const INTERVAL_MS = 500;
/** A round of all machines takes one interval for every this many. */
const TURNS = 4;
/** Up to this many machines are probed together, because waking the process costs more than a probe. */
const BATCH_MAX = 32;
/** Consecutive unanswered probes after which a machine counts as unreachable. */
const MISSES_MAX = 3;

/**
 * Notices that a machine has died or is partitioned. The store notices a death only when the lease
 * expires, and never notices a partition that spares the store.
 *
 * A round of all machines takes longer in a larger cluster, so the rate of probes does not grow. A machine
 * that misses a probe is probed again at once. Detection takes 1.5 s, plus the wait for its turn.
 */
export class PeerMonitor implements Disposable {
  readonly unreachable: Set<string> = new Set();
  readonly #options: PeerMonitorOptions;
  /** The machines in the order of their turns. */
  readonly #queue = new Set<string>();
  readonly #checking = new Set<string>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: PeerMonitorOptions) {
    this.#options = options;
    this.refresh();
  }

  /** Call this when the targets may have changed. The timer stops while there are none. */
  refresh(): void {
    if (this.#isClosed) return;
    const targets = this.#options.targets();
    for (const machine of targets.keys()) this.#queue.add(machine);
    for (const machine of this.#queue) {
      if (targets.has(machine)) continue;
      this.#queue.delete(machine);
      this.#report(machine, true);
    }

    if (this.#queue.size > 0) {
      this.#timer ??= setTimeout(() => this.#takeTurns(), INTERVAL_MS).unref();
    } else {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#queue.clear();
    clearTimeout(this.#timer);
  }

  /** Divides a round of all machines into as few equal batches as possible, and probes the next. */
  #takeTurns(): void {
    const machines = this.#queue.size;
    const roundMs = Math.ceil(machines / TURNS) * INTERVAL_MS;
    const batches = Math.ceil(machines / BATCH_MAX);
    this.#timer = setTimeout(() => this.#takeTurns(), roundMs / batches).unref();

    for (const machine of [...this.#queue].slice(0, Math.ceil(machines / batches))) {
      this.#queue.delete(machine);
      this.#queue.add(machine);
      if (!this.#checking.has(machine)) void this.#check(machine);
    }
  }

  async #check(machine: string): Promise<void> {
    this.#checking.add(machine);
    const isReachable = await this.#answers(machine);
    this.#checking.delete(machine);
    if (this.#queue.has(machine)) this.#report(machine, isReachable);
  }

  async #answers(machine: string): Promise<boolean> {
    const { targets, probe } = this.#options;
    for (let misses = 1; ; misses++) {
      const subnet = targets().get(machine);
      if (subnet === undefined || this.#isClosed) return false;

      const beganMs = performance.now();
      if (await probe(subnet, INTERVAL_MS)) return true;
      if (misses === MISSES_MAX || this.unreachable.has(machine)) return false;

      // A probe fails at once while its route is missing.
      const leftMs = Math.max(0, beganMs + INTERVAL_MS - performance.now());
      await new Promise((resolve) => setTimeout(resolve, leftMs).unref());
    }
  }

  #report(machine: string, isReachable: boolean): void {
    if (isReachable !== this.unreachable.has(machine)) return;
    if (isReachable) this.unreachable.delete(machine);
    else this.unreachable.add(machine);
    this.#options.onChange(machine, isReachable);
  }
}
