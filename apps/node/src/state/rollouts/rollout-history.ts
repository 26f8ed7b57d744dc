import type { RolloutRecord, UnitRecord } from "../records.js";

/** One version of a unit or template, and the outcome of its rollout. */
export type Revision = NonNullable<RolloutRecord["history"]>[number];

/** Limits of the earlier versions in one rollout record, which is rewritten at every phase. */
const REVISIONS_MAX = 10;
const BYTES_MAX = 256 * 1024;

/** The most frequent hash; the first one in a tie. */
export function commonest(hashes: readonly string[]): string | undefined {
  const counts = new Map<string, number>();
  for (const hash of hashes) counts.set(hash, (counts.get(hash) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0];
}

/** The file that the template had before a rollout or, if it is not stored, most instances had. */
export function baseOf(name: string, { before, abandoned }: RolloutRecord): string | undefined {
  return (
    before[name] ?? commonest(Object.values(before).filter((one) => !abandoned?.includes(one)))
  );
}

/** All versions that a record knows, oldest first. The last one is the record's own. */
export function revisionsOf(name: string, record: RolloutRecord): Revision[] {
  const { hash, contents, phase } = record;
  const base = baseOf(name, record) ?? hash;
  // Records of the first release have no history.
  const first: Revision = { revision: 1, hash: base, content: contents[base] ?? "", phase: "done" };
  const history = record.history ?? (base === hash ? [] : [first]);
  const revision = record.revision ?? history.length + 1;
  return [...history, { revision, hash, content: contents[hash] ?? "", phase }];
}

/**
 * The history of a new rollout of `hash`. `current` is the version in use, which may have been
 * submitted without a rollout. Each version appears once, under its newest number.
 */
export function nextHistory(
  known: readonly Revision[],
  current: UnitRecord | undefined,
  hash: string,
): { readonly revision: number; readonly history: Revision[] } {
  let all = [...known];
  const newest = (): number => all.at(-1)?.revision ?? 0;
  if (current !== undefined && all.findLast(isDone)?.hash !== current.hash) {
    const { hash, content } = current;
    const entry: Revision = { revision: newest() + 1, hash, content, phase: "done" };
    all = [...all.filter((one) => one.hash !== hash), entry];
  }
  const revision = all.at(-1)?.hash === hash ? newest() : newest() + 1;
  const history = all.filter((one) => one.hash !== hash);
  while (history.length > REVISIONS_MAX || Buffer.byteLength(JSON.stringify(history)) > BYTES_MAX) {
    // A series of failed attempts must not displace the newest version that worked.
    history.splice(history.length > 1 && history.findLast(isDone) === history[0] ? 1 : 0, 1);
  }
  return { revision, history };
}

/** Tells whether a version reached all instances and was not rolled back. */
export function isDone({ phase }: Revision): boolean {
  return phase === "done";
}

/** Tells whether a rollout may still change units without a further command. */
export function isActive({ phase }: RolloutRecord): boolean {
  return phase === "running" || phase === "paused" || phase === "reverting";
}
