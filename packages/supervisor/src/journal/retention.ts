/** How much of a unit's output its journal keeps. */
export interface Retention {
  /** A segment is closed when it has reached this size, in bytes. */
  readonly segmentBytesMax: number;
  /** Segments kept for a unit, the open one included. */
  readonly segmentsMax: number;
}

/** At least the last 100 MB. */
export const DEFAULT_RETENTION: Retention = { segmentBytesMax: 10_000_000, segmentsMax: 11 };

/** More files than this would only make each of them smaller. */
const FILES_MAX = 10;

/**
 * Reads Docker's `max-size`, in bytes, and `max-file` from a container's labels. Large files are
 * divided, because space is freed a segment at a time, and one file alone would be emptied.
 */
export function retentionOf(labels: Readonly<Record<string, string>>): Retention | undefined {
  const size = Number(labels["flotilla.log-max-size"]);
  const files = Number(labels["flotilla.log-max-file"] ?? 1);
  if (![size, files].every((value) => Number.isSafeInteger(value) && value > 0)) return undefined;
  const bytes = size * files;
  const divided = Math.ceil(bytes / DEFAULT_RETENTION.segmentBytesMax);
  const segmentsMax = Math.max(2, Math.min(files, FILES_MAX), divided);
  return { segmentBytesMax: Math.ceil(bytes / segmentsMax), segmentsMax };
}
