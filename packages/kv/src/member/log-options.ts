import type { RaftGroupOptions } from "@flotilla/raft/node";
import type { MemberSettings } from "./options.js";

type LogOptions = Pick<
  RaftGroupOptions<never, never>,
  "storage" | "snapshotEntries" | "snapshotBytes" | "keepEntries" | "logMemoryBytes"
>;

const MEBIBYTE = 2 ** 20;
const SEGMENT_MEBIBYTES_MAX = 32;

/** Returns the options that bound a member's Raft log. */
export function logOptions(storage: LogOptions["storage"], settings: MemberSettings): LogOptions {
  const { snapshotCount, snapshotCatchUpEntries, snapshotBytes } = settings;
  const counts = {
    ...(snapshotCount !== null && { snapshotEntries: snapshotCount }),
    ...(snapshotCatchUpEntries !== null && { keepEntries: snapshotCatchUpEntries }),
  };
  if (snapshotBytes === null) return { ...counts, storage };

  // The log is freed in whole segments, so a short log needs small ones.
  const halfMebibytes = Math.ceil(snapshotBytes / 2 / MEBIBYTE);
  const segmentBytes = Math.min(halfMebibytes, SEGMENT_MEBIBYTES_MAX) * MEBIBYTE;
  return {
    ...counts,
    storage: storage === "memory" ? storage : { ...storage, segmentBytes },
    snapshotBytes,
    logMemoryBytes: segmentBytes,
  };
}
