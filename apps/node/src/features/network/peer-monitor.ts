/** The collaborators of {@link PeerMonitor}. */
export interface PeerMonitorOptions {
  /** Returns the subnets to probe, by machine ID. */
  readonly targets: () => ReadonlyMap<string, string>;
  readonly probe: (subnet: string, timeoutMs: number) => Promise<boolean>;
  readonly onChange: (machine: string, isReachable: boolean) => void;
}

const INTERVAL_MS = 500;
/** Consecutive unanswered probes after which a machine counts as unreachable. */
const MISSES_MAX = 3;

/**
 * Notices within 2 s that a machine has died or is partitioned. The store alone takes up to 6 s if the
 * machine was its leader, and never notices a partition that spares the store.
 */
export class PeerMonitor implements Disposable {
  readonly unreachable: Set<string> = new Set();
  readonly #options: PeerMonitorOptions;
  readonly #misses = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;
  #probing = 0;
  #isClosed = false;

  constructor(options: PeerMonitorOptions) {
    this.#options = options;
    this.refresh();
  }

  /** Call this when there may be new targets. The timer stops while there are none. */
  refresh(): void {
    if (!this.#isClosed) this.#timer ??= setInterval(() => this.#probeAll(), INTERVAL_MS).unref();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #probeAll(): void {
    const targets = this.#options.targets();
    for (const machine of this.#misses.keys()) if (!targets.has(machine)) this.#count(machine, 0);
    if (targets.size === 0 && this.#probing === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
    for (const [machine, subnet] of targets) {
      this.#probing++;
      void this.#options.probe(subnet, INTERVAL_MS).then((isUp) => {
        this.#probing--;
        this.#count(machine, isUp ? 0 : (this.#misses.get(machine) ?? 0) + 1);
      });
    }
  }

  #count(machine: string, misses: number): void {
    if (misses === 0) this.#misses.delete(machine);
    else this.#misses.set(machine, misses);
    const isReachable = misses < MISSES_MAX;
    if (isReachable !== this.unreachable.has(machine)) return;
    if (isReachable) this.unreachable.delete(machine);
    else this.unreachable.add(machine);
    this.#options.onChange(machine, isReachable);
  }
}
