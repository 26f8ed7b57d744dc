import { samePoint, snapshotName, WHOLE } from "../snapshot/names.js";
import type { Damage } from "../wal/damage.js";
import type { SnapshotPoint, WalContent } from "../wal/types.js";
import type { ReadSnapshot } from "./snapshot-files.js";
import type { FolderDamage } from "./types.js";

const CUT =
  "no action needed: the write was never acknowledged, and the member truncates it at its next start";
const PASSED_OVER =
  "no action needed: the member recovers from its other snapshot and the log, and its next snapshot replaces this one";
const REFUSED =
  "do not edit the directory; restore all of it from a backup taken before the damage or, if the other members have a quorum, remove this member and add a new one with an empty directory";
/**
 * Fatal, because a member starting with an empty log would forget its vote and acknowledgements.
 */
export const NO_LOG = "the directory has snapshots, but the log is missing";

/** The data read from a member's directory. */
interface Read {
  readonly directory: string;
  readonly hasLog: boolean;
  readonly content: WalContent;
  readonly last: SnapshotPoint;
  /** Damage in the log. */
  readonly found: readonly Damage[];
  readonly snapshots: readonly ReadSnapshot[];
}

/** Determines the outcome of each damage, and the snapshot from which the member would start. */
export function assessDamage(read: Read): {
  readonly start: ReadSnapshot | null;
  readonly damages: readonly FolderDamage[];
} {
  const { directory, hasLog, content, last, found, snapshots } = read;
  const usable = content.snapshots
    .filter((mark) => mark.index >= content.base)
    .sort((a, b) => b.index - a.index);
  const start =
    usable
      .map((mark) => snapshots.find(({ report }) => samePoint(report, mark)))
      .find((one) => one?.report.whole) ?? null;
  const startable = start !== null || content.base === 0;
  const damages = found.map((damage) => withOutcome(damage, damage.kind === "torn" ? "cut" : null));
  for (const damage of [...missing(read, usable), ...snapshots.map((one) => one.damage)]) {
    if (damage) damages.push(withOutcome(damage, startable ? "passed-over" : null));
  }
  const log = { file: `${directory}/log`, offset: 0, index: last.index, kind: "corrupt" } as const;
  const refused = damages.some(({ outcome }) => outcome === "refused");
  if (!startable && !refused) {
    const what = `the log begins after index ${content.base} and no snapshot reaches it`;
    damages.push(withOutcome({ ...log, what }, null));
  }
  if (!hasLog && snapshots.length > 0) {
    damages.push(withOutcome({ ...log, what: NO_LOG }, null));
  }
  const { commit } = content.hardState;
  const reach = Math.max(last.index, start?.report.index ?? 0);
  if (commit > reach && !refused) {
    const what = `the commit index is ${commit}, but the log ends at ${reach}`;
    damages.push(withOutcome({ ...log, what }, null));
  }
  return { start, damages };
}

/** Reports damage if the file of the newest snapshot recorded in the log is missing. */
function missing({ directory, snapshots }: Read, usable: readonly SnapshotPoint[]): Damage[] {
  const newest = usable[0];
  if (!newest || snapshots.some(({ report }) => samePoint(report, newest))) return [];
  const file = `${directory}/snapshots/${snapshotName(newest, WHOLE)}`;
  const what = "the log refers to this snapshot, but the file is missing";
  return [{ file, offset: 0, index: newest.index, kind: "corrupt", what }];
}

function withOutcome(damage: Damage, harmless: "cut" | "passed-over" | null): FolderDamage {
  const outcome = harmless ?? "refused";
  const advice = outcome === "cut" ? CUT : outcome === "passed-over" ? PASSED_OVER : REFUSED;
  return { ...damage, outcome, advice };
}
