import { MTU_MIN } from "@flotilla/network/internal";

/** Tells whether a packet of this many bytes arrives. */
type Probe = (bytes: number) => Promise<boolean>;

/** A packet counts as dropped after this many probes, because answers are rate-limited and may be lost. */
const ATTEMPTS = 3;
/** A search ends this close to the limit, in bytes. */
const PRECISION = 8;
const TICK_MS = 2_000;
/** The least time between the measurements of a path. One that is in order takes one packet. */
const INTERVAL_MS = 30_000;

/**
 * Returns the largest packet that a path carries, up to `max`. It keeps an earlier result that still
 * works. Returns undefined if the peer does not answer at all.
 */
export async function measurePath(
  probe: Probe,
  max: number,
  known?: number,
): Promise<number | undefined> {
  const arrives = async (bytes: number): Promise<boolean> => {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) if (await probe(bytes)) return true;
    return false;
  };
  if (await arrives(max)) return max;
  if (known !== undefined && known < max && (await arrives(known))) return known;
  if (!(await arrives(MTU_MIN))) return undefined;
  let [low, high] = [MTU_MIN, max];
  while (high - low > PRECISION) {
    const middle = Math.floor((low + high) / 2);
    if (await arrives(middle)) low = middle;
    else high = middle;
  }
  // The peer may have come up, or gone down, during the search.
  if (await arrives(max)) return max;
  return (await arrives(low)) ? low : undefined;
}

/** The collaborators of {@link PathMtuMonitor}. */
export interface PathMtuMonitorOptions {
  /** Returns the subnets of the machines to probe. */
  readonly targets: () => readonly string[];
  readonly tunnelMtu: () => number | undefined;
  readonly probe: (subnet: string, bytes: number) => Promise<boolean>;
  readonly onChange: (subnet: string, mtu: number | undefined) => void;
}

/** Finds paths that silently drop large packets, as some VPNs and virtual switches do. */
export class PathMtuMonitor implements Disposable {
  /** The MTUs that are less than the tunnel's, by the peer's subnet. */
  readonly limits: Map<string, number> = new Map();
  readonly #options: PathMtuMonitorOptions;
  /** When each path is measured next; never while its measurement is in progress. */
  readonly #dueAt = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: PathMtuMonitorOptions) {
    this.#options = options;
    this.refresh();
  }

  /** Call this when there may be new targets. The timer stops while there are none. */
  refresh(): void {
    if (!this.#isClosed) this.#timer ??= setInterval(() => this.#measureDue(), TICK_MS).unref();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #measureDue(): void {
    const targets = this.#options.targets();
    if (targets.length === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
    const max = this.#options.tunnelMtu();
    if (max === undefined || max < MTU_MIN) return;
    for (const subnet of targets) {
      if (performance.now() < (this.#dueAt.get(subnet) ?? 0)) continue;
      this.#dueAt.set(subnet, Number.POSITIVE_INFINITY);
      void this.#measure(subnet, max);
    }
  }

  async #measure(subnet: string, max: number): Promise<void> {
    const { targets, probe, onChange } = this.#options;
    const known = this.limits.get(subnet);
    const ask = async (bytes: number): Promise<boolean> => !this.#isClosed && probe(subnet, bytes);
    const mtu = await measurePath(ask, max, known).catch(() => undefined);
    // In a large cluster, this comes to one path for each tick.
    const intervalMs = Math.max(INTERVAL_MS, targets().length * TICK_MS);
    this.#dueAt.set(subnet, performance.now() + intervalMs);
    const limit = mtu === max ? undefined : mtu;
    if (mtu === undefined || limit === known) return;
    if (limit === undefined) this.limits.delete(subnet);
    else this.limits.set(subnet, limit);
    onChange(subnet, limit);
  }
}
