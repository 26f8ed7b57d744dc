/**
 * A project's records as one value. A deployment changes it twice, each time by a pure function: when it is
 * accepted (`acceptance.ts`) and when it ends (`conclusion.ts`). `write-history.ts` stores the difference.
 */
import type { Declaration, Running } from "../declaration/records.js";
import type { ProjectRecord } from "../records.js";
import type { Verdicts } from "../verdicts/records.js";
import { versionId } from "../verdicts/versions.js";
import { inEffect } from "./content.js";
import type { UnitGroup } from "./deployed-state.js";
import type { Ending, StoredRevision } from "./records.js";

/** The records that describe a project, and the facts that their changes depend on. */
export interface History {
  readonly project: string;
  /** Its `revision` is the number of the newest revision. */
  readonly record: ProjectRecord;
  readonly declaration: Declaration;
  /** The revision that each group runs. Absent until the importer has read the project. */
  readonly running: Running | undefined;
  /** Oldest first. */
  readonly revisions: readonly StoredRevision[];
  /** The numbers of the revisions that are damaged, or from a newer release. */
  readonly unreadable: readonly number[];
  readonly verdicts: Verdicts;
  /** The groups that have units now. A group is one definition with its replicas. */
  readonly deployed: readonly UnitGroup[];
  /** The names of the groups whose last rollout was reverted. */
  readonly reverted: ReadonlySet<string>;
  /** The numbers of the revisions that have a checkpoint. */
  readonly checkpoints: ReadonlySet<number>;
  readonly hasVolume: (name: string) => boolean;
}

/** Returns a deployment's end, or undefined while it is active. */
export type EndingOf = (deployment: string) => Ending | undefined;

/** Returns the number of a project's next revision. */
export function nextNumber({ record }: History): number {
  return (record.revision ?? 0) + 1;
}

/** Adds a revision as the newest. */
export function withAdded(history: History, added: StoredRevision): History {
  const record = { ...history.record, revision: added.revision };
  return { ...history, record, revisions: [...history.revisions, added] };
}

/** Tells whether a revision's deployment is active, or has ended without recording that. */
export function isOpen({ requested, result }: StoredRevision): boolean {
  return requested.deployment !== undefined && result === undefined;
}

/** Returns the revision that each deployed group runs: the newest that asks for its version. */
export function runningOf({ record, revisions, deployed }: History): Running {
  const asOf = record.revision ?? 0;
  const byVersion = new Map<string, number>();
  for (const { revision, requested } of inEffect(revisions)) {
    for (const group of requested.groups) byVersion.set(versionId(group), revision);
  }
  const entries = deployed.map((group) => [group.name, byVersion.get(versionId(group)) ?? asOf]);
  return { asOf, groups: Object.fromEntries(entries) };
}
