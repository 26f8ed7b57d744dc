import { type Entry, EntryType, type HardState } from "../../index.js";
import { type Damage, refuseCorrupt } from "./damage.js";
import { EntryPlaces } from "./entry-places.js";
import {
  type Batch,
  type Frame,
  FrameType,
  findCommit,
  getUint64,
  isZero,
  lacksSectors,
  nextSector,
  readBatch,
  readFrame,
  SnapshotDetail,
} from "./frame.js";
import { checkIdentity, readHead, type SegmentHead } from "./segment.js";
import { Terms } from "./terms.js";
import type { SnapshotPoint, WalContent, WalIdentity } from "./types.js";

const ENTRY_TYPES: ReadonlySet<number> = new Set(Object.values(EntryType));

/** Which segment a frame is in. */
interface SegmentFile {
  readonly path: string;
  readonly nonce: number;
}

/** Statistics of a replayed segment. */
export interface SegmentSummary {
  readonly path: string;
  readonly sequence: number;
  readonly bytes: number;
  /** The offset at which its valid content ends. */
  readonly end: number;
  readonly batches: number;
  readonly frames: number;
  /** First and last index of the entries in it; 0 where it holds none. */
  readonly firstIndex: number;
  readonly lastEntry: number;
  /** The log's last index after replaying this segment. */
  readonly lastIndex: number;
}

/**
 * Rebuilds a log from its segments, oldest first. It reports two kinds of damage to `onDamage`:
 *
 * - A torn tail: the newest segment's last batch lacks its commit record or earlier sectors. A
 *   crash can cause this, and the batch was never acknowledged.
 * - Corruption: anything else. It is never repaired.
 *
 * If `onDamage` does not throw, replay continues in order to find all damage. A member must not
 * start from content that was read past corruption.
 */
export class WalReplay {
  readonly #onDamage: (damage: Damage) => void;
  readonly #leavesEntries: boolean;
  #identity: WalIdentity | null;
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  #base = 0;
  #last = 0;
  readonly #terms = new Terms();
  #entries: Entry[] = [];
  #snapshots: SnapshotPoint[] = [];
  #batch = 0;
  #lastTerm = 0;
  /** True while the preceding log is unknown: at the start, and after skipping damage. */
  #open = true;
  readonly segments: SegmentSummary[] = [];
  readonly places: EntryPlaces = new EntryPlaces();

  /**
   * `identity` is the expected owner. If null, the first segment's is used. With `leaveEntries`,
   * the content omits the entries, so that a long log uses little memory.
   */
  constructor(
    identity: WalIdentity | null,
    onDamage: (damage: Damage) => void = refuseCorrupt,
    leaveEntries = false,
  ) {
    this.#identity = identity;
    this.#onDamage = onDamage;
    this.#leavesEntries = leaveEntries;
  }

  /** The log's owner, or null if no segment header could be read. */
  get identity(): WalIdentity | null {
    return this.#identity;
  }

  /** Number of the last batch. */
  get batch(): number {
    return this.#batch;
  }

  get last(): { index: number; term: number } {
    const index = this.#last;
    return { index, term: index > this.#base ? this.#terms.at(index) : this.#lastTerm };
  }

  content(): WalContent {
    return {
      fresh: false,
      hardState: this.#hardState,
      base: this.#base,
      last: this.#last,
      terms: this.#terms,
      entries: this.#entries,
      snapshots: this.#snapshots,
    };
  }

  /**
   * Replays one segment. Returns its last batch's offset, the end of its valid content, and its
   * nonce. If `torn` is set, the caller must zero the rest of the segment before writing to it.
   */
  segment(
    bytes: Uint8Array,
    path: string,
    sequence: number,
    newest: boolean,
  ): { last: number; end: number; nonce: number; torn: boolean } {
    const head = readHead(bytes, sequence);
    if ("what" in head) {
      this.#report("corrupt", path, head.offset, head.what);
      this.#open = true;
      this.#batch = 0;
      return { last: 0, end: 0, nonce: 0, torn: false };
    }
    this.#identity ??= { clusterId: head.clusterId, id: head.id };
    checkIdentity(head, this.#identity, path);
    this.#begin(head, path);
    const count = new Counter();
    let last = 0;
    let end = 0;
    let torn = false;
    for (let at = head.size; ;) {
      const batch = readBatch(bytes, end, at, head.nonce);
      if (batch.commit) {
        this.#take(batch, batch.commit, end, { path, nonce: head.nonce }, count);
        last = end;
        end = nextSector(batch.at + batch.commit.size);
      } else if (isZero(bytes, end)) {
        break;
      } else {
        const commit = findCommit(bytes, batch.at, head.nonce);
        const place = { begun: end, at: batch.at, commit };
        torn = newest && end > 0 && (commit < 0 || lacksSectors(bytes, place, head.nonce));
        if (torn) this.#report("torn", path, end, "incomplete batch");
        else this.#refuse(path, batch.at, commit, end);
        if (torn || commit < 0) break;
        end = this.#skip(bytes, commit, head.nonce);
      }
      at = end;
    }
    this.segments.push(count.summary(path, sequence, bytes.length, end, this.#last));
    return { last, end, nonce: head.nonce, torn };
  }

  #begin(head: SegmentHead, path: string): void {
    if (this.#open) {
      this.#restart(head.lastIndex, head.lastTerm);
      this.#open = false;
    } else if (head.lastIndex !== this.#last) {
      const text = `it ends at index ${this.#last}, but ${path} continues after ${head.lastIndex}`;
      this.#reportEnd(text, path);
    }
  }

  /** Discards all entries and restarts the log after (index, term). */
  #restart(index: number, term: number): void {
    this.#base = index;
    this.#last = index;
    this.#lastTerm = term;
    this.#terms.clear();
    this.places.clear();
    this.#entries = [];
  }

  /** Reports damage at `at` that a crash cannot explain. */
  #refuse(path: string, at: number, commit: number, end: number): void {
    const what =
      commit >= 0
        ? `damaged, though a valid commit record follows at ${commit}`
        : end === 0
          ? "the segment's first batch is damaged"
          : "damaged, though a newer segment follows";
    this.#report("corrupt", path, at, what);
  }

  /** Skips the batch whose commit record is at `commit`. Returns the next batch's offset. */
  #skip(bytes: Uint8Array, commit: number, nonce: number): number {
    const frame = readFrame(bytes, commit, nonce)!;
    this.#batch = frame.index;
    this.#open = true;
    return nextSector(commit + frame.size);
  }

  #take(batch: Batch, commit: Frame, begun: number, file: SegmentFile, count: Counter): void {
    const { path } = file;
    const length = batch.at - begun;
    const wrong =
      commit.term !== length
        ? `the batch should have ${commit.term} bytes but has ${length}`
        : commit.detail !== 0 && commit.detail !== batch.order
          ? "the frames of this batch were altered or reordered"
          : this.#batch !== 0 && commit.index !== this.#batch + 1
            ? `batch ${commit.index} follows batch ${this.#batch}`
            : null;
    if (wrong && begun === 0) this.#reportEnd(wrong, path);
    else if (wrong) this.#report("corrupt", path, batch.at, wrong);
    this.#batch = commit.index;
    count.batch(batch.frames.length + (begun === 0 ? 2 : 1));
    for (const { frame, at } of batch.frames) {
      if (frame.type === FrameType.Entry) count.entry(frame.index);
      const refused = this.#apply(frame, file, at);
      if (refused) this.#report("corrupt", path, at, refused);
    }
  }

  /** Applies a frame. Returns a description of the problem if it is invalid, or null. */
  #apply(frame: Frame, file: SegmentFile, at: number): string | null {
    if (!Number.isSafeInteger(frame.term) || !Number.isSafeInteger(frame.index)) {
      return "invalid term or index";
    }
    switch (frame.type) {
      case FrameType.Entry:
        return this.#entry(frame, file, at);
      case FrameType.HardState:
        return this.#setHardState(frame);
      case FrameType.Snapshot:
        this.#snapshot(frame);
        return null;
      default:
        return `frame type ${frame.type} is unknown to this version`;
    }
  }

  #setHardState({ term, index, payload }: Frame): string | null {
    if (payload.length < 8) return "a hard state has no vote";
    const vote = getUint64(new DataView(payload.buffer, payload.byteOffset, payload.length), 0);
    if (!Number.isSafeInteger(vote)) return "invalid vote";
    this.#hardState = { term, vote, commit: index };
    return null;
  }

  #entry(frame: Frame, file: SegmentFile, at: number): string | null {
    const { index, term, detail, payload } = frame;
    const last = this.#last;
    if (!ENTRY_TYPES.has(detail)) return `entry ${index} has unknown type ${detail}`;
    if (index === 0) return "an entry has index 0";
    if (index > last + 1 && !this.#open) return `entry ${index} follows entry ${last}`;
    if (index <= this.#base || index > last + 1) {
      this.#restart(index - 1, 0);
    } else if (index <= last) {
      if (index <= this.#hardState.commit && this.#terms.at(index) !== term) {
        return `entry ${index} of term ${term} replaces a committed one`;
      }
      if (!this.#leavesEntries) this.#entries.length = index - this.#base - 1;
    }
    this.#open = false;
    this.#last = index;
    this.#terms.set(index, term);
    this.places.add(file, index, at, at + frame.size);
    if (this.#leavesEntries) return null;
    this.#entries.push({ index, term, type: detail as EntryType, data: payload });
    return null;
  }

  /**
   * Applies a snapshot marker. Older logs lack the Restart detail, so a snapshot beyond the log or
   * in conflict with it is also treated as coming from the leader.
   */
  #snapshot({ index, term, detail }: Frame): void {
    const known = this.#snapshots.findIndex((at) => at.index === index && at.term === term);
    if (known < 0) this.#snapshots.push({ index, term });
    const inLog = index > this.#base && index <= this.#last;
    const taken = index <= this.#base || (inLog && this.#terms.at(index) === term);
    if (taken && detail !== SnapshotDetail.Restart) return;
    this.#restart(index, term);
  }

  /** Reports that the previous segment lost its tail, as detected at the start of `path`. */
  #reportEnd(what: string, path: string): void {
    const before = this.segments.at(-1);
    this.#report("corrupt", before?.path ?? path, before?.end ?? 0, what);
  }

  #report(kind: Damage["kind"], file: string, offset: number, what: string): void {
    this.#onDamage({ file, offset, index: this.#last, kind, what });
  }
}

/** Counts a segment's batches and frames, and tracks its index range. */
class Counter {
  #batches = 0;
  #frames = 0;
  #first = 0;
  #last = 0;

  batch(frames: number): void {
    this.#batches++;
    this.#frames += frames;
  }

  entry(index: number): void {
    if (this.#first === 0 || index < this.#first) this.#first = index;
    this.#last = index;
  }

  summary(
    path: string,
    sequence: number,
    bytes: number,
    end: number,
    lastIndex: number,
  ): SegmentSummary {
    const counted = { batches: this.#batches, frames: this.#frames };
    return {
      path,
      sequence,
      bytes,
      end,
      ...counted,
      firstIndex: this.#first,
      lastEntry: this.#last,
      lastIndex,
    };
  }
}
