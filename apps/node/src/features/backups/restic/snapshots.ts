import type { BackupInfo, BackupItemStatus } from "@flotilla/client";
import * as v from "valibot";
import { NodeError } from "../../../errors.js";
import { CLUSTER } from "../items.js";
import type { Restic } from "./restic.js";

/** The tags of a snapshot, each saved as `NAME=VALUE`. */
export interface Tags {
  /** The ID of the cluster. */
  readonly cluster: string;
  readonly lineage: string;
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
  /** For a path of a machine: the mount points that had its files, URL-encoded and separated by spaces. */
  readonly mounts?: string;
  /** For such a path: `UID:GID:MODE` of each directory above it, outermost first and separated by spaces. */
  readonly parents?: string;
  /** The relative paths that it leaves to other items, URL-encoded and separated by spaces. */
  readonly excludes?: string;
  /**
   * `yes` if it has all files of its item, but not the journal of a database among them. `unknown` if one
   * could not be seen. `changed` if it may lack folders that another program renamed during the copy.
   */
  readonly partial?: string;
  /** Present if the item is a single file. */
  readonly file?: string;
  /** The digest of an image; or, for the cluster's state, of all its images, separated by spaces. */
  readonly images?: string;
}

/** The tags that all snapshots of one backup share. */
export type BackupTags = Pick<Tags, "cluster" | "lineage" | "backup" | "began" | "items">;

/** A restic snapshot that Flotilla made. `time` is when its backup began. */
export interface Snapshot extends Tags {
  readonly id: string;
  readonly time: number;
}

const Listing = v.nullable(
  v.array(v.object({ id: v.string(), tags: v.optional(v.array(v.string()), []) })),
);
const MARK = "flotilla";

/** Returns restic's arguments for the tags. restic splits a tag at commas. */
export function tagArguments(tags: Tags): string[] {
  const encode = (value: string): string => value.replaceAll(/[%,"\s]/g, encodeURIComponent);
  const pairs = Object.entries(tags).map(([name, value]) => `${name}=${encode(value)}`);
  return ["--host", MARK, ...[MARK, ...pairs].flatMap((tag) => ["--tag", tag])];
}

/** Lists Flotilla's snapshots in a repository, oldest first. */
export async function listSnapshots(restic: Restic, signal: AbortSignal): Promise<Snapshot[]> {
  const listing = v.parse(Listing, await restic.query(["snapshots", "--tag", MARK], signal)) ?? [];
  const snapshots = listing.flatMap(({ id, tags }): Snapshot[] => {
    const pairs = new URLSearchParams(
      tags.map((tag) => tag.replaceAll(/[&+]/g, encodeURIComponent)).join("&"),
    );
    const time = Date.parse(pairs.get("began") ?? "");
    const isWhole = ["cluster", "lineage", "backup", "item"].every((name) => pairs.has(name));
    if (!isWhole || Number.isNaN(time)) return [];
    return [{ ...(Object.fromEntries(pairs) as unknown as Tags), id, time }];
  });
  return snapshots.sort((a, b) => a.time - b.time);
}

/** Tells whether a snapshot holds the cluster's state or the data of an item. */
export function isItem({ item }: Tags): boolean {
  return item !== "image" && item !== "draft";
}

/** Tells whether a snapshot is among `ids`. Older versions of restic report only an ID's beginning. */
export function isAmong({ id }: { readonly id: string }, ids: readonly string[]): boolean {
  return ids.some((one) => id.startsWith(one));
}

/** Returns the lineage of a lineage's confirmations. Release 0.5.0 would delete any draft in its own. */
export function confirmationLineage(lineage: string): string {
  return `${lineage}/confirmations`;
}

/** Returns the IDs, or their beginnings, that a snapshot confirms. */
export function confirmedBy({ confirms = "" }: Tags): string[] {
  return confirms.split(" ").filter((id) => id !== "");
}

/** Leaves out the snapshots that may lack files: the `known` ones, the rejected and the unconfirmed. */
export function withoutIncomplete(all: readonly Snapshot[], known: readonly string[]): Snapshot[] {
  const rejected = [...known, ...all.flatMap(({ rejects }) => rejects || [])];
  const confirmed = all.flatMap(confirmedBy);
  return all.filter(
    (one) => !isAmong(one, rejected) && (!one.provisional || isAmong(one, confirmed)),
  );
}

/** Groups snapshots into backups, oldest first. */
export function backupsOf(snapshots: readonly Snapshot[]): BackupInfo[] {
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
    complete: isComplete(own),
    items: own.map((one) => ({
      type: one.item.split(":")[0] as BackupItemStatus["type"],
      name: one.volume ?? one.path ?? CLUSTER,
      method: one.method ?? "",
      snapshot: one.id,
    })),
  }));
}

function isComplete(snapshots: readonly Snapshot[]): boolean {
  // The cluster's state is saved last, so its count leaves out the items that were removed meanwhile.
  const { items } = snapshots.find(({ item }) => item === CLUSTER) ?? snapshots[0]!;
  return snapshots.length >= Number(items) && !snapshots.some(({ partial }) => partial);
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
 * Returns the newest snapshot of each item, as of a backup. Another lineage of the cluster supplies
 * only the items that the given one lacks, so a trial restore never hides the original's data.
 */
export function newestByItem(
  snapshots: readonly Snapshot[],
  { cluster, lineage, time }: Pick<Snapshot, "cluster" | "lineage" | "time">,
): Map<string, Snapshot> {
  const known = snapshots.filter(
    (one) => one.cluster === cluster && one.time <= time && isItem(one),
  );
  const ordered = [...known, ...known.filter((one) => one.lineage === lineage)];
  return new Map(ordered.map((one) => [one.item, one]));
}
