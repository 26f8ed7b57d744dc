import type { Logger } from "pino";
import type { MachinePresence } from "../../../agent/presence/machine-presence.js";
import { limited } from "../../../limited.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Catalog } from "../catalog.js";
import type { LocalImages } from "../local-images.js";
import type { DiskLevel } from "./disk-level.js";
import type { DiskMonitor } from "./disk-monitor.js";
import { surplusCopies } from "./surplus.js";
import { KEEP_MS, SETTLE_MS } from "./unused-images.js";

/** The parts that a machine's garbage collection depends on. */
export interface CollectorOptions {
  readonly view: ClusterView;
  readonly machineId: string;
  readonly catalog: Pick<Catalog, "ownCopies" | "holders">;
  readonly local: Pick<LocalImages, "obsolete" | "collect" | "dropSurplus">;
  readonly disk: Pick<DiskMonitor, "measure">;
  readonly presence: Pick<MachinePresence, "update">;
  /** Lists the units that may start here at short notice. */
  readonly expected?: () => readonly string[];
  readonly signal: AbortSignal;
  readonly log: Logger;
  /** A monotonic clock in milliseconds. */
  readonly now?: () => number;
}

/** `rm` and `prune` delete copies themselves. Without disk pressure, only missed ones are deleted here. */
const GRACE_MS = 30_000;
/** The interval of the prune that deletes old build cache and the leftovers of interrupted jobs. */
const PRUNE_MS = 3_600_000;
/** Under lasting pressure, a prune is repeated once the free space has shrunk by this much. */
const PRUNE_BYTES = 16 * 2 ** 20;
const REPORT_MS = 2_000;

/** Reports the machine's disk level, and deletes its obsolete images, surplus copies and build cache. */
export class Collector {
  readonly #options: CollectorOptions;
  readonly #now: () => number;
  #reported: DiskLevel = "ok";
  #hasObsolete = false;
  /** When each obsolete or surplus copy was first noticed. */
  #noticed = new Map<string, number>();
  #pruned: { readonly atMs: number; readonly level: DiskLevel; readonly freeBytes: number };

  constructor(options: CollectorOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#pruned = { atMs: this.#now(), level: "ok", freeBytes: 0 };
  }

  /** Whether the last collection found enough space, and left no obsolete copy for the next. */
  get isIdle(): boolean {
    return this.#pruned.level === "ok" && !this.#hasObsolete;
  }

  /** Publishes a change of the disk's level in the machine's record. */
  async report(): Promise<void> {
    const { disk, presence, signal, log } = this.#options;
    const { level, freeBytes } = await disk.measure();
    if (level === this.#reported) return;
    this.#reported = level;
    log.info({ disk: level, freeBytes }, "the disk's level has changed");
    // If this fails, the next heartbeat repeats it.
    await presence.update({ disk: level }, limited(signal, REPORT_MS)).catch(() => undefined);
  }

  /** Deletes what is due. */
  async collect(): Promise<void> {
    const { view, machineId, catalog, local, disk, expected } = this.#options;
    const { level, freeBytes } = await disk.measure();
    const isPressed = level !== "ok";
    const time = this.#now();
    const [obsolete, surplus] = [
      local.obsolete(),
      surplusCopies(view, catalog, machineId, expected?.()),
    ];
    this.#hasObsolete = obsolete.length > 0;
    const before = this.#noticed;
    const digests = [...obsolete, ...surplus.keys()];
    this.#noticed = new Map(digests.map((digest) => [digest, before.get(digest) ?? time]));
    const ageOf = (digest: string): number => time - (before.get(digest) ?? time);

    const drop = obsolete.filter((digest) => isPressed || ageOf(digest) > GRACE_MS);
    await local.collect(drop);
    const spare = [...surplus].filter(
      ([digest]) =>
        !obsolete.includes(digest) && ageOf(digest) >= (isPressed ? SETTLE_MS : KEEP_MS),
    );
    for (const [digest, keepers] of spare) await local.dropSurplus(digest, keepers);

    const last = this.#pruned;
    const hasNews =
      drop.length + spare.length > 0 ||
      level !== last.level ||
      freeBytes < last.freeBytes - PRUNE_BYTES;
    if (!(isPressed && hasNews) && time - last.atMs < PRUNE_MS) {
      this.#pruned = { ...last, level, freeBytes: Math.max(freeBytes, last.freeBytes) };
      return;
    }
    await local.collect([], { buildCache: false, unusedLayers: isPressed });
    // Cache mounts are the most expensive to lose, so they go last.
    if ((await disk.measure()).level === "full") await local.collect([], { buildCache: true });
    this.#pruned = { ...(await disk.measure()), atMs: time };
  }
}
