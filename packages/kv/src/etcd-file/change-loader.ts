import type { KeyValuePair } from "@flotilla/kv-client";
import { toKey } from "../store/key-range.js";
import type { Keyspace } from "../store/keyspace.js";
import { NO_ROW } from "../store/versions/version-table.js";
import type { RevisionKey } from "./revision-key.js";

/** Changes scrubbed per event loop turn. */
const CHANGES_PER_TURN = 2000;

/**
 * Loads a file's changes, in revision order, into an empty keyspace. It normalizes compaction:
 * compacted versions are dropped even if etcd had not freed them yet, and a revision without
 * changes counts as compacted.
 */
export class ChangeLoader {
  readonly #keyspace: Keyspace;
  /** Reads before this revision fail. */
  #compacted: number;
  #main = 1;
  #nextSub = 0;

  constructor(keyspace: Keyspace, compactRevision: number) {
    this.#keyspace = keyspace;
    this.#compacted = compactRevision;
    keyspace.compactRevision = compactRevision;
  }

  /** Advances to a revision that has no changes. */
  raise(revision: number): void {
    this.#compacted = Math.max(this.#compacted, revision);
    this.#next(revision);
  }

  /** Loads one change. Returns false if earlier changes are missing and were not compacted. */
  load(at: RevisionKey, pair: KeyValuePair): boolean {
    const keyspace = this.#keyspace;
    const given = keyspace.compactRevision;
    if (at.main > this.#main) {
      if (at.main > this.#main + 1 && at.main > given + 1) {
        this.#compacted = Math.max(this.#compacted, at.main);
      }
      this.#next(at.main);
    }
    // Up to the compacted revision, etcd keeps only visible versions, so gaps are normal there.
    if (at.main > given && at.sub !== this.#nextSub) return false;
    const sub = this.#nextSub++;
    const { isTombstone } = at;
    keyspace.loadChange({
      key: toKey(pair.key),
      keyBytes: pair.key,
      value: pair.value,
      mod: at.main,
      sub,
      create: isTombstone ? 0 : pair.createRevision,
      version: isTombstone ? 0 : pair.version,
      lease: isTombstone ? 0n : pair.lease,
      previous: NO_ROW,
    });
    return true;
  }

  /** Completes loading. The current revision is the last change's or the compacted one. */
  async finish(): Promise<void> {
    const keyspace = this.#keyspace;
    keyspace.revision = Math.max(this.#main, this.#compacted);
    if (this.#compacted > 0) keyspace.compact(this.#compacted);
    while (keyspace.needsScrub) {
      keyspace.scrub(CHANGES_PER_TURN);
      await new Promise(setImmediate);
    }
  }

  #next(revision: number): void {
    this.#main = revision;
    this.#nextSub = 0;
  }
}
