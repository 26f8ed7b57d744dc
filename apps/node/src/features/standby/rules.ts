import type { Records } from "../../state/records.js";
import type { Progress } from "./records.js";

/** The cluster's records about one volume, at one revision. */
export interface VolumeState {
  readonly home: Records["volume"];
  /** The primary's report, if it is of the current epoch. */
  readonly progress: Progress | undefined;
  /** The primary has a volume lease. */
  readonly isLeased: boolean;
  /** The move in progress. */
  readonly move: (Records["volumeMove"] & { readonly id: string }) | undefined;
}

/** A complete snapshot on another machine than the primary. */
export interface Replica {
  readonly machine: string;
  readonly snapshot: string;
  /** When it was taken, in milliseconds since the epoch. Absent if nothing was written since. */
  readonly at?: number;
  /** The longest span of writes that it can lack. */
  readonly lossMs: number;
}

/** A unit always gets this long for a renewal of its lease, or half of its max-loss. */
const WINDOW_MS_MIN = 4_000;
/** The time must cover this report, a pause and the next renewal. */
const WINDOW_PER_DELAY = 4;

/** Returns a report if it is about the volume's current epoch and copy. */
export function currentProgress(
  home: Records["volume"],
  progress: Progress | undefined,
): Progress | undefined {
  return progress?.epoch === home.epoch && progress?.copy === home.id ? progress : undefined;
}

/** Returns the snapshot that a failover would promote. */
export function replicaOf({ home, progress }: VolumeState): Replica | undefined {
  if (progress !== undefined) {
    const { shipped, writesUntil } = progress;
    return shipped && { ...shipped, lossMs: Math.max(0, writesUntil - shipped.at) };
  }
  // No unit starts before the first report, so the copy still equals the snapshot that it was made from.
  const { base } = home;
  return base?.copy === home.id
    ? { machine: base.machine, snapshot: base.snapshot, lossMs: 0 }
    : undefined;
}

/**
 * Returns the time at which a primary's units are killed unless it reports again. While the standby is
 * current, that is no later than max-loss after its snapshot, which bounds the loss even if the
 * primary is partitioned and still takes writes. A standby that falls behind stops nothing: the units
 * get the whole lease, and the report then rules out an automatic failover.
 */
export function writeDeadline(facts: {
  readonly now: number;
  readonly leaseEnd: number;
  readonly shippedAt: number | undefined;
  readonly maxLossMs: number;
  /** How late the last renewal was. The next one needs time for a similar delay. */
  readonly delayMs?: number;
}): number {
  const { now, leaseEnd, shippedAt, maxLossMs, delayMs = 0 } = facts;
  const limit = (shippedAt ?? -Infinity) + maxLossMs;
  const windowMs = Math.max(Math.min(WINDOW_MS_MIN, maxLossMs / 2), delayMs * WINDOW_PER_DELAY);
  return limit - now < windowMs ? leaseEnd : Math.min(limit, leaseEnd);
}

/** Tells whether a machine may let units write. Its state must be newer than its volume lease. */
export function mayWrite({ home, progress, move }: VolumeState, machine: string): boolean {
  return home.machine === machine && progress !== undefined && move?.failover === undefined;
}

/** Returns why a machine must not receive a snapshot, or undefined if it may. */
export function refusalOf(
  { home, move }: VolumeState,
  transfer: { readonly from: string; readonly to: string; readonly epoch: number },
): string | undefined {
  if (transfer.epoch !== home.epoch) return `its epoch is ${home.epoch}, not ${transfer.epoch}`;
  if (transfer.from !== home.machine) return "the sender is not its primary";
  if (transfer.to !== home.standby?.machine) return "the receiver is not its standby";
  return move?.failover === undefined ? undefined : "it is failing over";
}

/**
 * Tells whether the next transfer must be a full one. Before 6.10.1, btrfs-progs finds no source for
 * a clone in a parent that went the other way. Its other repeated failures may be of that kind too.
 */
export function isParentRefused(progress: Progress | undefined): boolean {
  const { error = "", failures = 0 } = progress ?? {};
  if (/(parent|source) subvol/i.test(error)) return true;
  return failures >= 2 && error.includes("btrfs receive:") && !/no space/i.test(error);
}

/** Returns the snapshots that a promotion may need. */
export function neededSnapshots(state: VolumeState): string[] {
  return [replicaOf(state)?.snapshot ?? [], state.move?.failover?.snapshot ?? []].flat();
}

/** Tells whether a machine that is no longer the standby may delete its snapshots. */
export function mayForget(state: VolumeState, machine: string, isPrimaryUp: boolean): boolean {
  const { home, move } = state;
  if (!isPrimaryUp || move !== undefined) return false;
  if (home.standby === undefined) return true;
  const holder = replicaOf(state)?.machine;
  return holder !== undefined && ![holder, home.machine, home.standby.machine].includes(machine);
}

/**
 * Tells whether a machine's snapshots of the copy `source` may hold writes that exist nowhere else. That
 * is so if other data has replaced the copy, or if a restored store does not lead to them.
 */
export function mayBeLastCopy(
  state: VolumeState,
  source: { readonly copy: string; readonly epoch: number },
  facts: {
    readonly machine: string;
    readonly isPrimaryUp: boolean;
    /** The store was restored since the machine got the snapshots. */
    readonly isRestored: boolean;
    /** The machine has that copy itself. */
    readonly hasSource: boolean;
  },
): boolean {
  if (facts.hasSource) return false;
  if ((state.home.replacedIn ?? 0) > source.epoch) return true;
  const isReachable = facts.isPrimaryUp || replicaOf(state)?.machine === facts.machine;
  return facts.isRestored && !(source.copy === state.home.id && isReachable);
}

/** Returns the snapshot from which the target of a move makes its copy, once the primary cannot write. */
export function snapshotToPromote({ progress, isLeased, move }: VolumeState): string | undefined {
  if (move === undefined || move.warming) return undefined;
  const isReleased = progress?.move === move.id && progress.released === true;
  if (move.failover) return isReleased || !isLeased ? move.failover.snapshot : undefined;
  const { shipped } = progress ?? {};
  return isReleased && shipped?.machine === move.to ? shipped.snapshot : undefined;
}
