import type { Entry, NodeId, Snapshot } from "../../core/types.js";
import { violated } from "./violation.js";
import { durableTerm, sameEntry, type Watched } from "./watched.js";

interface Committed {
  readonly term: number;
  /** The term of the leader that was first seen to have committed it. */
  readonly since: number;
  /** The entry and the resulting state digest, set when the first member applies it. */
  entry: Entry | null;
  digest: number;
}

/** The group's committed entries, by index. It only grows, and every member must agree with it. */
export class CommittedLog {
  readonly #log: (Committed | undefined)[] = [];
  #last = 0;

  /** The highest index that is known to be committed. */
  get last(): number {
    return this.#last;
  }

  /** Records the index of the group's initial snapshot. */
  founded(index: number): void {
    this.#last = Math.max(this.#last, index);
  }

  /** Records and checks the entries in (from, to], which a leader has just committed. */
  committed(leader: Watched, term: number, from: number, to: number): void {
    for (let index = from + 1; index <= to; index++) {
      const own = leader.logTerm(index);
      const known = this.#log[index];
      if (known === undefined) {
        this.#log[index] = { term: own, since: term, entry: null, digest: 0 };
      } else if (own >= 0 && known.term !== own) {
        violated(
          "committed entries never change",
          `leader ${leader.id} of term ${term} commits term ${own} at ${index}, not ${known.term}`,
        );
      }
    }
    this.#last = Math.max(this.#last, to);
  }

  /** Checks a non-leader's new commit index against the committed log. */
  learned(member: Watched, to: number): void {
    if (to > this.#last) {
      violated("what is committed was committed by a leader", `${member.id} at ${to}`);
    }
    const known = this.#log[to];
    const own = member.logTerm(to);
    if (known !== undefined && own !== known.term) {
      violated(
        "committed entries never change",
        `${member.id} takes term ${own} at ${to} for committed, which is of term ${known.term}`,
      );
    }
  }

  /** Checks leader completeness: a new leader has all entries committed earlier (paper, 5.4). */
  elected(leader: Watched, term: number): void {
    for (let index = this.#last; index > 0; index--) {
      const committed = this.#log[index];
      const own = leader.logTerm(index);
      // Earlier entries were compacted. They were already checked when they were applied.
      if (committed === undefined || (own < 0 && index < this.#last)) return;
      // Late votes can elect a leader for an obsolete term. It cannot commit anything.
      if (committed.since >= term || own === committed.term) continue;
      violated(
        "a leader holds every committed entry",
        `leader ${leader.id} of term ${term} has term ${own} at ${index}, not ${committed.term}`,
      );
    }
  }

  /** Checks that writing `entries` does not overwrite or truncate a durable committed entry. */
  replacing(member: Watched, entries: readonly Entry[]): void {
    const first = entries[0]!;
    if (first.index > this.#last || first.index > member.storage.lastIndex()) return;
    this.#checkRetained(member, first.index, first.term);
    this.#checkRetained(member, first.index + entries.length, -1);
  }

  #checkRetained(member: Watched, index: number, term: number): void {
    const committed = this.#log[index];
    if (committed === undefined || term === committed.term) return;
    if (durableTerm(member, index) !== committed.term) return;
    violated(
      "a committed entry is never replaced",
      `${member.id}: the entry of term ${committed.term} at ${index}`,
    );
  }

  /** Checks an applied entry and the digest of the resulting state against the other members. */
  applied(id: NodeId, entry: Entry, digest: number): void {
    const known = this.#log[entry.index];
    if (known === undefined) {
      violated("what is committed was committed by a leader", `${id} applied ${entry.index}`);
    }
    if (known.entry === null) {
      known.entry = entry;
      known.digest = digest;
    }
    if (known.term !== entry.term || !sameEntry(known.entry!, entry)) {
      violated(
        "members apply the same entries",
        `${id}: entry ${entry.index} of term ${entry.term}, elsewhere of ${known.term}`,
      );
    }
    if (known.digest !== digest) {
      violated("members reach the same state", `${id} at ${entry.index}`);
    }
  }

  /** Checks that a restored snapshot matches the committed state. */
  restored(id: NodeId, { metadata }: Snapshot, digest: number): void {
    const known = this.#log[metadata.index];
    if (known === undefined) return;
    if (known.term !== metadata.term || (known.entry !== null && known.digest !== digest)) {
      violated("a snapshot is of committed state", `${id} at ${metadata.index}`);
    }
  }
}
