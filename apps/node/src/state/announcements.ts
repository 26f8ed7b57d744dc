import { randomUUID } from "node:crypto";
import type { Announcement } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import type { RegistryKeys } from "./keys.js";
import { encodeRecord } from "./records.js";
import type { ClusterView } from "./view/cluster-view.js";
import { deleteOp, putOp } from "./writes/registry.js";

/** A receiver that is unreachable for longer misses the oldest. */
const KEPT = 100;
/** More than one, so that concurrent writers, which delete the same ones, cannot outrun the limit. */
const DELETIONS_MAX = 4;
const TEXT_MAX = 1_000;

/** An event, before it is recorded. */
export type News = Omit<Announcement, "id" | "at">;

/**
 * Returns the writes that record an event for the receivers of alerts. They belong in the transaction
 * that makes it happen, so that it is recorded exactly once.
 */
export function announce(
  { view, keys }: { readonly view: ClusterView; readonly keys: RegistryKeys },
  { where, what, ...news }: News,
): RequestOp[] {
  const texts = { where: where.slice(0, TEXT_MAX), what: what.slice(0, TEXT_MAX) };
  const record = { ...news, ...texts, at: Date.now() };
  const expired = announcementsAfter(view, 0)
    .slice(0, 1 - KEPT)
    .slice(0, DELETIONS_MAX);
  return [
    putOp(keys.of("announcement", randomUUID()), encodeRecord("announcement", record)),
    ...expired.map(({ id }) => deleteOp(keys.of("announcement", id))),
  ];
}

/** Lists the events that were recorded after a revision of the store, oldest first. */
export function announcementsAfter(view: ClusterView, revision: number): Announcement[] {
  return [...view.records.announcement]
    .filter(([, { createRevision }]) => createRevision > revision)
    .sort(([, a], [, b]) => a.createRevision - b.createRevision)
    .map(([id, { value }]) => ({ id, ...value }));
}
