import { createHash } from "node:crypto";
import type { UnitDetail } from "@flotilla/client";
import { hasHiddenValues, splitPins, withPins } from "@flotilla/client/internal";

/** Tells whether a local file is the one that the cluster has. */
export function isSameFile({ content, hash, pod }: UnitDetail, local: string): boolean {
  const { source, pins } = splitPins(content);
  if (hasHiddenValues(content)) {
    return createHash("sha1").update(withPins(local, pins)).digest("hex") === hash;
  }
  if (content === local || source === local) return true;

  // A pod trims the files of its containers, and may add its own WhenCutOff= to them.
  const withoutFencing = source.replace(/\n\[X-Flotilla\]\nWhenCutOff=stop\n$/, "");
  const stored = pod === undefined ? [source] : [source, withoutFencing];
  return stored.some((text) => normalized(text) === normalized(local));
}

/** trim() also removes a byte order mark. */
function normalized(text: string): string {
  return text.replaceAll("\r\n", "\n").trim();
}
