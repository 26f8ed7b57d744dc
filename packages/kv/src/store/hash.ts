import { crc32 } from "node:zlib";
import type { Keyspace } from "./keyspace.js";
import { FRAME_HEAD } from "./snapshot/format.js";
import { versionFrames } from "./snapshot/writer.js";
import type { Steps } from "./turns.js";

/**
 * Computes a CRC-32 over every version of a pinned view, in snapshot format and about 64 KiB per
 * step. It hashes the stored bytes, so it also detects memory corruption. The result does not
 * depend on a member's row numbers or scrubbing progress.
 */
export function* hashSteps(
  keyspace: Keyspace,
  moment: { readonly revision: number; readonly compactRevision: number },
): Steps<number> {
  let hash = 0;
  for (const part of versionFrames(keyspace, moment)) {
    if (typeof part === "function") {
      yield part;
      continue;
    }
    hash = crc32(part.frame.subarray(FRAME_HEAD), hash);
    yield;
  }
  return hash;
}
