/**
 * Decides which snapshots are good, in a repository that its owner may change with restic.
 *
 * | Command                       | `id` | `original`           | `tree`     |
 * | ----------------------------- | ---- | -------------------- | ---------- |
 * | `tag`, `copy`                 | new  | the first ID, if new | same       |
 * | `rewrite`, `repair snapshots` | new  | the previous ID      | may change |
 *
 * A machine confirms or rejects a snapshot in a note, by an ID that two such commands can erase. So each saved
 * state of the cluster repeats the verdicts so far, by the snapshots' fingerprints and with their trees.
 */
import { CLUSTER } from "../items.js";
import type { Snapshot } from "./snapshots.js";

/** A snapshot, and what the repository proves about it. */
export interface Judged extends Snapshot {
  /** Only a good one is restored. An unknown one is never deleted. */
  readonly verdict: "good" | "rejected" | "unknown";
  /** `rewritten` if restic has changed its files since, and `unproved` if it may have. */
  readonly content: "intact" | "unproved" | "rewritten";
}

/** The entries of one `verdicts` tag, which is one argument of restic. Earlier states have the older ones. */
const VERDICTS_MAX = 1_000;
const TREE_DIGITS = 8;
/** An entry is `FINGERPRINT:VALUE`. The value is one of these, or the beginning of a good snapshot's tree. */
const GOOD = "good";
const REJECTED = "rejected";

/** Tells whether a snapshot has, or had, one of `ids`. Older versions of restic report only an ID's beginning. */
export function isAmong(
  { id, original }: Pick<Snapshot, "id" | "original">,
  ids: readonly string[],
): boolean {
  return ids.some((one) => id.startsWith(one) || original?.startsWith(one));
}

/** Judges all snapshots of a repository. `rejected` has the IDs of those that are known to lack files. */
export function judge(all: readonly Snapshot[], rejected: readonly string[]): Judged[] {
  const recorded = Map.groupBy(
    all.flatMap(({ verdicts }) => wordsOf(verdicts)),
    (entry) => entry.split(":")[0]!,
  );
  const byBackup = Map.groupBy(all, ({ backup }) => backup);
  const byFingerprint = Map.groupBy(all, ({ fingerprint }) => fingerprint);

  return all.map((snapshot) => {
    // Without --forget, `rewrite` leaves several versions of a snapshot.
    const versions = byFingerprint.get(snapshot.fingerprint)!;
    const values = (recorded.get(snapshot.fingerprint) ?? []).map((entry) => entry.split(":")[1]!);
    const evidence = { versions, values, rejected, backup: byBackup.get(snapshot.backup)! };
    return {
      ...snapshot,
      verdict: verdictOf(snapshot, evidence),
      content: contentOf(snapshot, evidence),
    };
  });
}

/** Returns the value of the tag `verdicts` for snapshots that are sorted by time. */
export function verdictsTag(judged: readonly Judged[]): string {
  const entries = judged.flatMap(({ item, verdict, content, fingerprint, tree }) => {
    if (item === "draft" || verdict === "unknown") return [];
    if (verdict === "rejected") return `${fingerprint}:${REJECTED}`;
    return `${fingerprint}:${content === "intact" ? tree.slice(0, TREE_DIGITS) : GOOD}`;
  });
  return entries.slice(-VERDICTS_MAX).join(" ");
}

/** Splits the value of a tag at its spaces. */
export function wordsOf(tag = ""): string[] {
  return tag.split(" ").filter((word) => word !== "");
}

/** The facts about one snapshot. */
interface Evidence {
  /** The snapshots with its fingerprint. */
  readonly versions: readonly Snapshot[];
  /** The values that saved states have for that fingerprint. */
  readonly values: readonly string[];
  readonly rejected: readonly string[];
  /** The snapshots of its backup, including the notes. */
  readonly backup: readonly Snapshot[];
}

function verdictOf(snapshot: Snapshot, evidence: Evidence): Judged["verdict"] {
  const { versions, values, rejected, backup } = evidence;
  const isNamed = (ids: readonly string[]): boolean => versions.some((one) => isAmong(one, ids));
  const rejections = backup.flatMap(({ rejects }) => wordsOf(rejects));
  const confirmations = backup.flatMap(({ confirms }) => wordsOf(confirms));

  if (values.includes(REJECTED) || isNamed([...rejected, ...rejections])) return "rejected";
  if (values.length > 0 || isNamed(confirmations)) return "good";

  // A rejection that names nothing may have meant this snapshot, under an ID that it has lost.
  const mayHaveLostId = versions.every(({ original }) => original !== undefined);
  if (mayHaveLostId && danglingIds(rejections, backup).length > 0) return "unknown";
  if (!snapshot.provisional) return "good";
  return mayHaveLostId && isWhollyConfirmed(backup, confirmations) ? "good" : "unknown";
}

/** Tells whether a backup still has all of its items, and as many confirmations as provisional snapshots. */
function isWhollyConfirmed(backup: readonly Snapshot[], confirmations: readonly string[]): boolean {
  const state = backup.find(({ item }) => item === CLUSTER);
  const items = new Set(backup.map(({ item }) => item));
  items.delete("draft");
  items.delete("image");
  if (state === undefined || items.size < Number(state.items)) return false;

  const provisional = backup.filter((one) => one.provisional);
  const fingerprints = new Set(provisional.map(({ fingerprint }) => fingerprint));
  return fingerprints.size === new Set(confirmations).size;
}

function danglingIds(ids: readonly string[], snapshots: readonly Snapshot[]): string[] {
  return ids.filter((id) => !snapshots.some((one) => isAmong(one, [id])));
}

function contentOf({ original, tree }: Snapshot, evidence: Evidence): Judged["content"] {
  if (original === undefined) return "intact";
  const untouched = evidence.versions.filter((one) => one.original === undefined);
  const recorded = evidence.values.filter((value) => value !== GOOD && value !== REJECTED);
  const firstTrees = [...untouched.map((one) => one.tree), ...recorded];
  if (firstTrees.length === 0) return "unproved";
  return firstTrees.some((first) => tree.startsWith(first)) ? "intact" : "rewritten";
}
