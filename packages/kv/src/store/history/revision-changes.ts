import type { WatchEvent } from "@flotilla/kv-client";
import type { Key } from "../key-range.js";

/**
 * The changes of one revision. Events are built lazily, because most keys have no watcher. The
 * object is valid only during the call that receives it. Its events stay valid afterwards, but
 * `prevKv` must first be read during that call.
 */
export interface RevisionChanges {
  readonly revision: number;
  readonly size: number;
  keyAt(index: number): Key;
  /** Returns the event, with `prevKv` unless that was compacted. The result is cached. */
  eventAt(index: number): WatchEvent;
}
