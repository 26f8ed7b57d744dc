/** Decides which revisions a project keeps, and protects the images and files that those need. */
import type { RequestOp } from "@flotilla/kv";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { lastGoodRelease, releasesOf } from "../verdicts/releases.js";
import { withVerdicts } from "../verdicts/versions.js";
import { inEffect } from "./content.js";
import { unchangedGroups } from "./deployed-state.js";
import type { History } from "./history.js";
import type { StoredRevision } from "./records.js";
import { deleteRevisions } from "./revision-store.js";

type Cluster = Pick<FeatureContext, "keys" | "view">;

const REVISIONS_MAX = 10;
/** The ranges of revisions that one transaction deletes. The next revision deletes any others. */
const RANGES_MAX = 2;

/**
 * Drops the revisions that are not needed, and are not among the last ten: of all revisions, of those in
 * effect, or of those that do more than scale or remove services.
 */
export function withoutExpired(history: History): History {
  const { record, revisions, unreadable, checkpoints, verdicts } = history;
  const first = (record.revision ?? 0) - REVISIONS_MAX + 1;
  // No number of failed deployments may push out a revision that a rollback returns to.
  const judged = inEffect(revisions).map((revision) => withVerdicts(revision, verdicts));
  const lastGood = lastGoodRelease(judged)?.revision ?? 0;
  const defining = judged.filter((one, index) => !changesOnlyCounts(one, judged[index - 1]));
  const recent = [judged, defining]
    .flatMap((kind) => kind.slice(-REVISIONS_MAX))
    .map(({ revision }) => revision);
  const needed = [...recent, lastGood, releasesOf(judged).at(-1)?.revision];
  const isKept = (revision: number): boolean =>
    revision >= first || checkpoints.has(revision) || needed.includes(revision);
  // An unreadable revision may be one that is needed, unless a later one is.
  return {
    ...history,
    revisions: revisions.filter(({ revision }) => isKept(revision)),
    unreadable: unreadable.filter((revision) => isKept(revision) || revision > lastGood),
  };
}

/** Tells whether a revision changes services, and has no version that the one before it lacks. */
function changesOnlyCounts(
  { changed, groups }: StoredRevision,
  previous: StoredRevision | undefined,
): boolean {
  if (previous === undefined || changed.length === 0) return false;
  return unchangedGroups(groups, previous.groups).length === groups.length;
}

/** Returns the operations that delete all revisions but those of `kept`, and record what these need. */
export function retentionOps(stored: History, kept: History, cluster: Cluster): RequestOp[] {
  const { project } = kept;
  const numbersOf = ({ revisions, unreadable }: History): number[] =>
    [...revisions.map(({ revision }) => revision), ...unreadable].sort((a, b) => a - b);
  const [before, after] = [numbersOf(stored), numbersOf(kept)];
  const gaps = after
    .map((end, index) => [(after[index - 1] ?? -1) + 1, end] as const)
    .filter(([first, end]) => before.some((number) => number >= first && number < end))
    .slice(0, RANGES_MAX);
  return [
    ...gaps.flatMap(([first, end]) => deleteRevisions(cluster.keys, project, first, end)),
    ...retainOps(kept, cluster),
    ...(kept.deployed.length > 0 ? [deleteOp(lastFilesKey(cluster.keys, project))] : []),
  ];
}

/**
 * Returns the write that records the needs of the kept revisions. Those of an unreadable revision are
 * known only from the present record, so that loses nothing while one is kept.
 */
function retainOps(
  { project, revisions, unreadable }: History,
  { keys, view }: Cluster,
): RequestOp[] {
  const retained = retainedBy(inEffect(revisions));
  const before = view.lookup("retained", project);
  if (unreadable.length > 0 && before.type === "unreadable") return [];
  if (unreadable.length > 0 && before.type === "present") {
    const { units, references } = before.record.value;
    retained.units = [...new Set([...retained.units, ...units])];
    retained.references = [...new Set([...retained.references, ...references])];
  }
  return [putOp(keys.of("retained", project), encodeRecord("retained", retained))];
}

/** Returns the key of the record that keeps the last revision's files while a project is down. */
export function lastFilesKey(keys: FeatureContext["keys"], project: string): string {
  return keys.of("retained", `${project}/last`);
}

/** Returns the units of revisions, and the images, secrets and config files that they need. */
export function retainedBy(revisions: readonly StoredRevision[]): {
  units: string[];
  references: string[];
} {
  const groups = revisions.flatMap((revision) => revision.groups);
  const references = groups
    .flatMap(({ definition }) => Object.entries(definition.pins))
    .flatMap(([key, version]) => {
      if (key.startsWith("image:")) return `image:${version}`;
      return /^(secret|config):/.test(key) ? key : [];
    });
  return {
    units: [...new Set(groups.map(({ name }) => name))],
    references: [...new Set(references)],
  };
}
