import { NodeError } from "../../errors.js";
import type { MachineRecord } from "../../state/records.js";

/** The circumstances in which a machine finds a record under its own ID. */
export interface FoundRecord {
  /** This process has not registered before. */
  readonly isFirst: boolean;
  /** The record is older than this process's registration, so it has come back with a restored store. */
  readonly isRestored: boolean;
  /** A copy of the data directory would use the same store. */
  readonly isStoreShared: boolean;
}

/**
 * Throws `duplicate-machine` unless this process may replace the other record. Its first registration takes
 * over the record of the previous process. Later ones must not: a live record of another process means
 * that two daemons run on copies of one data directory.
 */
export function refuseDuplicate(
  other: MachineRecord,
  own: MachineRecord,
  found: FoundRecord,
): void {
  const isForeign = other.directoryId !== own.directoryId;
  const isTwin = !found.isFirst && other.bootId !== own.bootId;
  const isCopy = isTwin || (found.isStoreShared && mayBeOriginal(other, own));
  if (!isForeign && (!isCopy || found.isRestored)) return;

  const message = `machine ID ${own.id} is in use by ${other.name} (${other.api})`;
  throw new NodeError("duplicate-machine", message, {
    hint:
      "two machines share an ID, usually because a data directory was copied: remove " +
      "machine-id and directory-id from one of them",
  });
}

/** Tells whether an error is that of {@link refuseDuplicate}. */
export function isDuplicate(error: unknown): error is NodeError {
  return NodeError.is(error) && error.code === "duplicate-machine";
}

/**
 * Whether a record may be that of a running daemon of which this one is a copy. The data directory's
 * lock excludes that only at the same location. After a reboot, the old record expires within a TTL.
 */
function mayBeOriginal(other: MachineRecord, own: MachineRecord): boolean {
  if (other.handedOver === true) return false;
  if (other.locationId !== undefined) return other.locationId !== own.locationId;
  // A record that the first release has left has no location. Its units must be adopted at once.
  return other.name !== own.name && other.api !== own.api;
}
