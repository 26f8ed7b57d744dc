/** The size of a file system and the space that is available on it. */
export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

/** At `low`, garbage is collected at once. At `full`, new units also avoid the machine. */
export type DiskLevel = "ok" | "low" | "full";

const GIB = 2 ** 30;
/** A level is left only at this multiple of its threshold, so that it does not flap. */
const HYSTERESIS = 1.2;

/** Classifies a disk. The thresholds are shares of a small disk, and fixed sizes on a large one. */
export function diskLevel({ totalBytes, freeBytes }: DiskSpace, before: DiskLevel): DiskLevel {
  const full = fullBytes(totalBytes) * (before === "full" ? HYSTERESIS : 1);
  const low = Math.min(0.25 * totalBytes, 5 * GIB) * (before === "ok" ? 1 : HYSTERESIS);
  return freeBytes < full ? "full" : freeBytes < low ? "low" : "ok";
}

/** Returns the free space with which a disk is not `full`, whatever its level was before. */
export function safeFreeBytes(totalBytes: number): number {
  return fullBytes(totalBytes) * HYSTERESIS;
}

function fullBytes(totalBytes: number): number {
  return Math.min(0.1 * totalBytes, 2 * GIB);
}

/** Tells whether a machine's record reports disk pressure. */
export function isUnderPressure(machine: { readonly disk?: string } | undefined): boolean {
  return machine?.disk === "low" || machine?.disk === "full";
}
