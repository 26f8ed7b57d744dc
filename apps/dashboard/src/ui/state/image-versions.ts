import type { ImageUpdate } from "@flotilla/client";
import { type DateFormat, dateFormat, shortDigest } from "../format.js";

const DAY = dateFormat({ dateStyle: "medium" });
const MINUTE = dateFormat({
  dateStyle: "medium",
  timeStyle: "short",
  hourCycle: "h23",
});
/** Reproducible builds state a date around 1970 or 1980, which says nothing. */
const EARLIEST_MS = Date.UTC(2000, 0);

/**
 * Names an update's old and new image by the first fact that tells them apart: the version, the date, or
 * the digest. Versions are equal after a rebuild, or if both images inherit the label from their base.
 */
export function versionNames({ from, to, versions }: ImageUpdate): readonly [string, string] {
  const both = [versions?.from, versions?.to];
  const datesIn = (format: DateFormat): (string | undefined)[] =>
    both.map((version) => {
      const { createdAt = 0 } = version ?? {};
      return createdAt < EARLIEST_MS ? undefined : format.format(createdAt);
    });

  const labels = both.map((version) => version?.label);
  for (const [before, after] of [labels, datesIn(DAY), datesIn(MINUTE)]) {
    if (before && after && before !== after) return [before, after];
  }
  return [shortDigest(from), shortDigest(to)];
}
