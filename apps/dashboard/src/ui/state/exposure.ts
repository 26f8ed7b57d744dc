import type { BackupItemStatus, BackupStatus, StandbyInfo, VolumeInfo } from "@flotilla/client";
import type { Tone } from "./model.js";

/** A backup may take this long after its time before it counts as overdue. */
const LATE_MS = 3_600_000;

/** What the loss of its machine would cost one volume or path. */
export interface Exposure {
  readonly item: BackupItemStatus;
  readonly volume: VolumeInfo | undefined;
  /** The span of writes that no other place has. Infinity if there is no other copy. */
  readonly lossMs: number;
  /** The copy that loses least. */
  readonly source: "standby" | "backup" | undefined;
  readonly isOverdue: boolean;
  /** It has a backup, but the repository has failed its last verification. */
  readonly isInDoubt: boolean;
  readonly tone: Tone;
}

/** Returns the exposure of all data on machines, the worst first. */
export function exposuresOf(
  status: BackupStatus,
  volumes: readonly VolumeInfo[],
  now: number,
): Exposure[] {
  const inEffect = volumes.filter(({ state }) => state === "ready" || state === "moving");
  const byPlace = new Map(inEffect.map((one) => [`${one.machineName} ${one.name}`, one]));
  const isExcluded = ({ tone }: Exposure): number => Number(tone === "idle");
  return status.items
    .filter(({ type }) => type !== "cluster")
    .map((item) => exposureOf(item, byPlace.get(`${item.machineName} ${item.name}`), status, now))
    .sort((a, b) => isExcluded(a) - isExcluded(b) || b.lossMs - a.lossMs || 0);
}

/** Tells whether an item's backup may be unreadable. A verification does not say whose data is damaged. */
export function isBackupInDoubt(item: BackupItemStatus, { verification }: BackupStatus): boolean {
  return item.lastBackupAt !== undefined && verification.error !== undefined;
}

function exposureOf(
  item: BackupItemStatus,
  volume: VolumeInfo | undefined,
  status: BackupStatus,
  now: number,
): Exposure {
  const { lastBackupAt, nextBackupAt, error, method } = item;
  const isLostToo = lastBackupAt === undefined || item.onSameMachine;
  const backupMs = isLostToo ? Infinity : Math.max(0, now - lastBackupAt);
  const standbyMs = standbyLoss(volume?.standby);
  const lossMs = Math.min(backupMs, standbyMs);
  const source = lossMs === Infinity ? undefined : standbyMs <= backupMs ? "standby" : "backup";
  const isOverdue = nextBackupAt !== undefined && now > nextBackupAt + LATE_MS;
  const isKeptUp = volume?.standby
    ? volume.standby.state === "current"
    : nextBackupAt !== undefined && !isOverdue && error === undefined;
  const unprotected = method === "none" && !volume?.standby ? "idle" : "bad";
  const isInDoubt = isBackupInDoubt(item, status);
  const isSafe = isKeptUp && !(source === "backup" && isInDoubt);
  const tone = source === undefined ? unprotected : isSafe ? "good" : "busy";
  return { item, volume, lossMs, source, isOverdue, isInDoubt, tone };
}

function standbyLoss(standby: StandbyInfo | undefined): number {
  if (standby === undefined || ["missing", "unusable"].includes(standby.state)) return Infinity;
  return standby.lossMs ?? Infinity;
}
