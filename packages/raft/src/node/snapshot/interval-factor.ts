const MEBIBYTE = 1024 * 1024;
/** Snapshots up to this size are taken at the configured interval. */
const SMALL_BYTES = 64 * MEBIBYTE;
const FACTOR_MAX = 4;

/**
 * Returns the factor by which to lengthen the snapshot interval, given the last snapshot's size.
 * Writing 300 MiB every 50,000 entries would cost more than the entries do. The factor is at most
 * four, because the log is kept in memory until then and replayed at startup.
 */
export function intervalFactorFor(snapshotBytes: number): number {
  return Math.min(FACTOR_MAX, Math.max(1, snapshotBytes / SMALL_BYTES));
}

/**
 * Returns the bytes of log after which the next snapshot is due. For a large state, that is at least
 * half its size, so that a low setting cannot make snapshots the bulk of all writes.
 */
export function intervalBytesFor(snapshotBytes: number, configuredBytes: number): number {
  if (snapshotBytes <= SMALL_BYTES) return configuredBytes;
  return Math.max(configuredBytes * intervalFactorFor(snapshotBytes), snapshotBytes / 2);
}
