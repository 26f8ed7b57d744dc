import { createHash } from "node:crypto";
import type { BackupInfo, BackupItemStatus } from "@flotilla/client";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import { descendsFrom, historyOf, type Maker } from "../history.js";
import { CLUSTER } from "../items.js";
import { markLostMounts } from "../lost-mounts.js";
import type { Restic } from "./restic.js";
import { type Judged, judge } from "./verdicts.js";

export { isAmong } from "./verdicts.js";

/** The tags of a snapshot, each saved as `NAME=VALUE`. */
export interface Tags {
  /** The ID of the cluster. */
  readonly cluster: string;
  readonly lineage: string;
  /** The times of the restores that the cluster has gone through, separated by spaces: see `history.ts`. */
  readonly restores?: string;
  /** The ID of the backup, the time when it began, and the number of its items. */
  readonly backup: string;
  readonly began: string;
  readonly items: string;
  /** The key of its item, `image`, or `draft` for the first pass of a copy. */
  readonly item: string;
  readonly method?: string;
  /** The volume, or `VOLUME/SUBPATH` for a part of one. */
  readonly volume?: string;
  readonly path?: string;
  readonly project?: string;
  /**
   * Without it, `project` is only one that mounted the data, and a file may be older than its
   * times say.
   */
  readonly format?: string;
  /** On a `draft` without data: the ID, or its beginning, of a snapshot that lacks files. */
  readonly rejects?: string;
  /** Present if restic could have read placeholders in place of files. It counts only once it is confirmed. */
  readonly provisional?: string;
  /** On a `draft` without data: the IDs, or their beginnings, of good provisional snapshots, separated by spaces. */
  readonly confirms?: string;
  /** On a `draft` without data: the keys of items that the user has moved to other disks, separated by spaces. */
  readonly moved?: string;
  /** For the cluster's state, and a `draft` that has only its access state: see `formatMark`. */
  readonly access?: string;
  /** For the cluster's state: see `verdictsTag`. It is long, so it is only in the copy of the tags. */
  readonly verdicts?: string;
  /** For a path of a machine: the mount points that had its files, URL-encoded and separated by spaces. */
  readonly mounts?: string;
  /** For such a path: the real paths inside it that it leaves out, in the same form. */
  readonly skips?: string;
  /** For such a path: `UID:GID:MODE` of each directory above it, outermost first and separated by spaces. */
  readonly parents?: string;
  /** The relative paths that it leaves to other items, URL-encoded and separated by spaces. */
  readonly excludes?: string;
  /**
   * `yes` if it has all files of its item, but not the journal of a database among them. `unknown` if one
   * could not be seen. `changed` if it may lack folders that another program renamed during the copy.
   * `uploads`, on the cluster's state, if the backup lacks a container's writes to an upload.
   * `unmounted` is never saved, but derived by `markLostMounts`.
   */
  readonly partial?: string;
  /** Present if the item is a single file. */
  readonly file?: string;
  /** The digest of an image; or, for the cluster's state, of all its images, separated by spaces. */
  readonly images?: string;
}

/** The tags that all snapshots of one backup share. */
export type BackupTags = Pick<
  Tags,
  "cluster" | "lineage" | "restores" | "backup" | "began" | "items"
>;

/** A restic snapshot that Flotilla made. `time` is when its backup began. */
export interface Snapshot extends Tags {
  readonly id: string;
  readonly time: number;
  /** Identifies it whatever restic's commands do to its ID. */
  readonly fingerprint: string;
  /** An earlier ID, if one of those commands has saved it again. */
  readonly original?: string;
  /** The ID of its files. */
  readonly tree: string;
  /** The user has removed the tag `flotilla` or added {@link KEEP_TAG}, so it never expires. */
  readonly isPinned?: boolean;
  /** The mount points of the disks that it lacks. */
  readonly lostMounts?: readonly string[];
}

/** Flotilla's part of a repository. */
export interface Listing {
  /** Oldest first. */
  readonly snapshots: Snapshot[];
  /** The IDs of snapshots that have lost their tags, and have no copies of them. */
  readonly unlabelled: string[];
}

const texts = v.nullish(v.array(v.string()), []);
const Entry = v.object({
  id: v.string(),
  original: v.optional(v.string()),
  hostname: v.optional(v.string()),
  tree: v.nullish(v.string(), ""),
  paths: texts,
  tags: texts,
  excludes: texts,
});
type Entry = v.InferOutput<typeof Entry>;

const MARK = "flotilla";
/** The tag with which a user takes over a snapshot. */
export const KEEP_TAG = "flotilla-keep";
/**
 * Each tag has a copy among the snapshot's exclude patterns, which no command of restic changes. With this
 * prefix, a pattern matches no file.
 */
const COPY_PREFIX = "/flotilla-tag/";
/** The path under which restic sees files. It is random, and so differs for each snapshot. */
const OWN_PATH = /\/scratch\/\w{6}\/root-\w{6}\/data$/;
const FINGERPRINT_DIGITS = 12;

/** Returns the arguments of `restic backup` for the tags. restic splits a tag at commas. */
export function tagArguments(tags: Tags): string[] {
  const args = ["--host", MARK, "--tag", MARK];
  for (const [name, value] of Object.entries(tags) as [string, string][]) {
    const shown = value.replaceAll(/[%,"\s]/g, encodeURIComponent);
    if (name !== "verdicts") args.push("--tag", `${name}=${shown}`);
    args.push("--exclude", `${COPY_PREFIX}${name}=${encodeURIComponent(value)}`);
  }
  return args;
}

/** Lists Flotilla's snapshots in a repository, oldest first. */
export async function listSnapshots(restic: Restic, signal: AbortSignal): Promise<Snapshot[]> {
  return (await readListing(restic, signal)).snapshots;
}

/** Finds Flotilla's snapshots among all of a repository. */
export async function readListing(restic: Restic, signal: AbortSignal): Promise<Listing> {
  const entries = v.parse(v.nullish(v.array(Entry), []), await restic.query(["snapshots"], signal));
  const snapshots: Snapshot[] = [];
  const unlabelled: string[] = [];
  for (const entry of entries) {
    const snapshot = snapshotOf(entry);
    if (snapshot !== undefined) snapshots.push(snapshot);
    else if (looksOwn(entry) && !entry.tags.includes(KEEP_TAG)) unlabelled.push(entry.id);
  }
  return { snapshots: snapshots.sort((a, b) => a.time - b.time), unlabelled };
}

/** Tells whether Flotilla has made a snapshot of files or of a dump, without the help of its tags. */
function looksOwn({ hostname, paths: [path = ""] }: Entry): boolean {
  return OWN_PATH.test(path) || (hostname === MARK && path === "/dump");
}

function snapshotOf({ id, original, tree, paths, tags, excludes }: Entry): Snapshot | undefined {
  const copies = excludes
    .filter((pattern) => pattern.startsWith(COPY_PREFIX))
    .map((pattern) => pattern.slice(COPY_PREFIX.length));
  // Snapshots up to 0.6.0 have no copies. The user's tags come last, and must not replace Flotilla's.
  const texts = copies.length > 0 ? copies : tags.filter((tag) => tag.includes("=")).reverse();
  const query = texts.map((text) => text.replaceAll(/[&+]/g, encodeURIComponent)).join("&");
  const own = Object.fromEntries(new URLSearchParams(query)) as unknown as Tags;

  const time = Date.parse(own.began);
  const isWhole = ["cluster", "lineage", "backup", "item"].every((name) => name in own);
  if (!isWhole || Number.isNaN(time)) return undefined;

  const identity = JSON.stringify([own.backup, own.item, own.images, paths]);
  const hash = createHash("sha256").update(identity).digest("hex");
  return {
    ...own,
    id,
    time,
    tree,
    fingerprint: hash.slice(0, FINGERPRINT_DIGITS),
    isPinned: !tags.includes(MARK) || tags.includes(KEEP_TAG),
    ...(original && { original }),
  };
}

/** Tells whether a snapshot holds the cluster's state or the data of an item. */
export function isItem({ item }: Tags): boolean {
  return item !== "image" && item !== "draft";
}

/** Returns the lineage of the notes that must outlast a backup. */
export function confirmationLineage(lineage: string): string {
  return `${lineage}/confirmations`;
}

/**
 * Returns the snapshots that can be restored, with those that lack a disk marked as partial. `known` has the IDs
 * of further rejected ones.
 */
export function withoutIncomplete(all: readonly Snapshot[], known: readonly string[]): Judged[] {
  const good = markLostMounts(judge(all, known)).filter(({ verdict }) => verdict === "good");
  const intact = good.filter(({ content }) => content === "intact");
  const hasIntactVersion = new Set(intact.map(({ fingerprint }) => fingerprint));
  return good.filter((one) => one.content === "intact" || !hasIntactVersion.has(one.fingerprint));
}

/** Groups snapshots into backups, oldest first. Those that a copy of the cluster `viewer` has made are marked. */
export function backupsOf(snapshots: readonly Snapshot[], viewer?: Maker): BackupInfo[] {
  const isOfCopy = (one: Snapshot): boolean =>
    viewer !== undefined && one.cluster === viewer.cluster && !descendsFrom(viewer, one);
  const byId = new Map<string, Snapshot[]>();
  for (const one of snapshots.filter(isItem)) {
    // A backup that another operation interrupts may save an item again.
    const others = (byId.get(one.backup) ?? []).filter(({ item }) => item !== one.item);
    byId.set(one.backup, [...others, one]);
  }
  return [...byId].map(([id, own]) => ({
    id,
    time: own[0]!.time,
    clusterId: own[0]!.cluster,
    complete: hasAllItems(own) && !own.some(({ partial }) => partial),
    ...(isOfCopy(own[0]!) && { ofCopy: true }),
    items: own.map((one) => ({
      type: one.item.split(":")[0] as BackupItemStatus["type"],
      name: one.volume ?? one.path ?? CLUSTER,
      method: one.method ?? "",
      snapshot: one.id,
    })),
  }));
}

/** Tells whether the snapshots of one backup have every item that it was meant to have. */
export function hasAllItems(snapshots: readonly Snapshot[]): boolean {
  // The cluster's state is saved last, so its count leaves out the items that were removed or are missing.
  const state = snapshots.find(({ item }) => item === CLUSTER);
  const items = new Set(snapshots.filter(isItem).map(({ item }) => item));
  return state !== undefined && items.size >= Number(state.items);
}

/** Returns a snapshot of the backup with this ID. Throws `not-found`. */
export function findBackup(snapshots: readonly Snapshot[], id: string): Snapshot {
  const found = snapshots.find((one) => one.backup === id && isItem(one));
  if (found !== undefined) return found;
  const ids = backupsOf(snapshots).map((one) => one.id);
  throw new NodeError("not-found", `the repository has no backup ${id}`, {
    hint: `its newest backups are: ${ids.slice(-5).reverse().join(", ") || "none"}`,
  });
}

/**
 * Returns the newest snapshot of each item, as of a backup. Another lineage in the cluster's history supplies
 * only the items that the given one lacks.
 */
export function newestByItem(
  snapshots: readonly Snapshot[],
  { lineage, time, ...maker }: Maker & Pick<Snapshot, "lineage" | "time">,
): Map<string, Snapshot> {
  const known = historyOf(snapshots, maker).filter((one) => one.time <= time && isItem(one));
  const ordered = [...known, ...known.filter((one) => one.lineage === lineage)];
  return new Map(ordered.map((one) => [one.item, one]));
}
