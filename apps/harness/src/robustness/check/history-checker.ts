import { type Effect, evaluate } from "../model/evaluate.js";
import {
  type Change,
  type DeleteOperation,
  mayWrite,
  type Operation,
  type Result,
  sameChange,
  sameKv,
  sameList,
  sameResult,
  under,
} from "../model/operation.js";
import { DeletionMatching } from "./deletions.js";
import { LeaseChecker } from "./leases.js";
import { type Revision, Revisions } from "./revisions.js";
import type { Guarantee, Violation } from "./violation.js";
import {
  type WatchBatch,
  WatchChecker,
  type WatchedChange,
  type WatchSpec,
} from "./watch-checker.js";

/** A client's call and its outcome. */
export interface Call {
  readonly id: number;
  readonly client: string;
  readonly operation: Operation;
  readonly calledAt: number;
  /** The newest revision that any client had seen when the call began. */
  readonly floor: number;
  /** The newest confirmed compaction revision when the call began. */
  readonly compactedFloor: number;
  returnedAt: number;
  outcome: "open" | "ok" | "failed" | "unknown";
  revision: number;
  result: Result | null;
  error: string;
  /** The revision whose values carry its ID, if one has been seen. */
  madeRevision: number;
}

export interface HistoryCheckerOptions {
  readonly now: () => number;
  readonly report: (violation: Violation) => void;
  /** Revisions that are kept to be looked up. Default 100,000. */
  readonly window?: number;
}

/** The prefix of keys with leases. No ordinary deletion targets it. */
export const LEASED = "lease/";
const LEASED_SPACE = under(LEASED);

const WINDOW = 100_000;
/**
 * How long a deletion with unknown outcome may still take effect: until the member whose log holds
 * it has recovered. Without a limit, each could explain an unrelated deletion forever.
 */
const UNCERTAIN_MS = 180_000;

/** Prefixes a value with an operation's ID, so that a reader can identify the write. */
export function marked(id: number, rest: string): string {
  return `${id}:${rest}`;
}

/**
 * Checks a store's history against etcd's guarantees while it is being recorded. Every response has
 * a revision, so the order of writes is known. The events from watchers of all keys are replayed in
 * a model, and each response must equal the model's at its revision.
 *
 * Real-time order holds if no operation has a revision older than the newest that any client had
 * seen when it began. Writes with unknown outcome are identified by the ID in their values, and
 * deletions by their effect. An unrequested revision or a duplicated write is a violation.
 */
export class HistoryChecker {
  readonly leases: LeaseChecker;
  readonly #now: () => number;
  readonly #report: (violation: Violation) => void;
  readonly #revisions: Revisions;
  /** The calls in flight, oldest first. */
  readonly #open = new Map<number, Call>();
  /** Writes that are not yet known to have been made, by ID: open, of unknown outcome, or ahead of the replay. */
  readonly #writes = new Map<number, Call>();
  readonly #uncertainDeletions = new Set<Call>();
  readonly #deletions = new DeletionMatching<Call>();
  /** Answers from revisions that the replay has not reached, by revision. */
  readonly #ahead = new Map<number, Call[]>();
  /** Revisions that only delete keys, kept until they are attributed to a call. */
  #unexplained: Revision[] = [];
  readonly #watches = new Set<WatchChecker>();
  #lastId = 0;
  /** A store begins with revision 1. */
  #floor = 1;
  #compactAsked = 0;
  #compactDone = 0;
  /** The number of responses that could not be checked, because they predate the window. */
  unchecked = 0;
  checked = 0;

  constructor({ now, report, window = WINDOW }: HistoryCheckerOptions) {
    this.#now = now;
    this.#report = report;
    this.#revisions = new Revisions(window);
    this.leases = new LeaseChecker(report);
  }

  /** The newest revision that any client has seen. */
  get floor(): number {
    return this.#floor;
  }

  /** The newest revision of the replay. */
  get newest(): number {
    return this.#revisions.newest;
  }

  /** The highest requested compaction revision. Older history may be gone. */
  get compactAsked(): number {
    return this.#compactAsked;
  }

  get past(): Revisions["past"] {
    return this.#revisions.past;
  }

  /** An operation is about to be called; `make` gets the ID to mark its values with. */
  begin(client: string, make: (id: number) => Operation): Call {
    const id = ++this.#lastId;
    const call: Call = {
      id,
      client,
      operation: make(id),
      calledAt: this.#now(),
      floor: this.#floor,
      compactedFloor: this.#compactDone,
      returnedAt: Number.POSITIVE_INFINITY,
      outcome: "open",
      revision: 0,
      result: null,
      error: "",
      madeRevision: 0,
    };
    this.#open.set(id, call);
    if (mayWrite(call.operation)) this.#writes.set(id, call);
    return call;
  }

  succeed(call: Call, revision: number, result: Result): void {
    this.#end(call, "ok");
    call.revision = revision;
    call.result = result;
    this.seen(revision);
    this.#checkRealTime(call);
    if (revision <= this.#revisions.newest) this.#verify(call);
    else {
      const waiting = this.#ahead.get(revision);
      if (waiting === undefined) this.#ahead.set(revision, [call]);
      else waiting.push(call);
    }
  }

  /** Records a failed call. `certain` means that it definitely had no effect. */
  fail(call: Call, error: string, certain: boolean): void {
    this.#end(call, certain ? "failed" : "unknown");
    call.error = error;
    const { id, operation } = call;
    if (!this.#writes.has(id)) return;
    if (call.madeRevision > 0) {
      const made = this.#revisions.get(call.madeRevision);
      if (certain) this.#oneWrite(`${textOf(call)} has failed, and made ${call.madeRevision}`);
      else if (made !== undefined) this.#settle(call, made);
      this.#writes.delete(id);
    } else if (certain) this.#writes.delete(id);
    else if (operation.type === "delete") this.#uncertainDeletions.add(call);
  }

  /** Records a compaction request. History before `revision` may be lost from now on. */
  compacting(revision: number): void {
    this.#compactAsked = Math.max(this.#compactAsked, revision);
  }

  compacted(revision: number): void {
    this.#compactDone = Math.max(this.#compactDone, revision);
  }

  /** Records that a client has seen a revision, which all later calls must observe. */
  seen(revision: number): void {
    if (revision > this.#floor) this.#floor = revision;
  }

  watch(spec: WatchSpec): WatchChecker {
    const checker = this;
    const replay = {
      get newest() {
        return checker.#revisions.newest;
      },
      get compacted() {
        return checker.#compactAsked;
      },
      changesOf: (revision: number) => checker.#revisions.get(revision)?.changes ?? [],
    };
    const watch = new WatchChecker(spec, replay, (guarantee, what) => this.#fail(guarantee, what));
    this.#watches.add(watch);
    return watch;
  }

  unwatch(watch: WatchChecker): void {
    this.#watches.delete(watch);
  }

  observe(watch: WatchChecker, batch: WatchBatch): void {
    this.seen(batch.events.at(-1)?.revision ?? 0);
    watch.batch(batch);
  }

  /** Advances the replay with a batch from a watch of all keys with previous values. */
  observeAll(watch: WatchChecker, batch: WatchBatch): void {
    const before = watch.seen;
    watch.batch(batch);
    let last = before;
    for (const changes of byRevision(batch.events)) {
      const { revision } = changes[0] as WatchedChange;
      if (revision > last + 1) {
        const name = watch.spec.name;
        this.#fail("watch: reliable", `watch ${name} of all keys: no ${last + 1}, but ${revision}`);
      }
      last = Math.max(last, revision);
      if (revision === this.#revisions.newest + 1) this.#append(revision, changes);
    }
    this.seen(last);
  }

  /** Runs the checks that were waiting for calls to end. Call it about every 100 ms. */
  sweep(): void {
    const [oldest] = this.#open.values();
    const since = oldest?.calledAt ?? Number.POSITIVE_INFINITY;
    let done = 0;
    for (const entry of this.#unexplained) {
      // The call that made this revision may still be in flight.
      if (!entry.explained && entry.seenAt >= since) break;
      if (!entry.explained) this.#explain(entry);
      done++;
    }
    if (done > 0) this.#unexplained.splice(0, done);
  }

  /**
   * Reports acknowledged revisions that no watcher delivered. Call it when no calls are in flight.
   */
  finish(): void {
    this.sweep();
    for (const [revision, calls] of this.#ahead) {
      const lost = calls.map(textOf).join("; ");
      this.#fail("kv: durable", `revision ${revision} was answered and never told: ${lost}`);
    }
  }

  #end(call: Call, outcome: Call["outcome"]): void {
    call.outcome = outcome;
    call.returnedAt = this.#now();
    this.#open.delete(call.id);
  }

  #checkRealTime(call: Call): void {
    const { operation, floor, revision } = call;
    if (operation.type === "range" && operation.serializable === true) return;
    if (revision < floor) {
      this.#fail("kv: real time", `${textOf(call)} is older than ${floor}, seen before its call`);
    }
  }

  #append(revision: number, events: readonly WatchedChange[]): void {
    const before = this.past.at(revision - 1);
    const changes = events.map(({ type, key, kv, prev }) => {
      const known = before.get(key);
      // Compaction may have removed the previous value.
      const mayLack = prev === null && revision - 1 < this.#compactAsked;
      if (!mayLack && !sameKv(prev, known)) {
        const was = `${JSON.stringify(prev)} instead of ${JSON.stringify(known)}`;
        this.#fail("watch: prevKv", `${type} ${key} at ${revision}: ${was}`);
      }
      this.#checkState({ type, key, kv, prev: known }, revision);
      return { type, key, kv, prev: known };
    });
    const entry = this.#revisions.append(changes, this.#now());
    this.#attribute(entry);
    const calls = this.#ahead.get(revision);
    this.#ahead.delete(revision);
    for (const call of calls ?? []) this.#verify(call);
    for (const watch of this.#watches) watch.replayed(revision, changes);
  }

  #checkState({ type, key, kv, prev }: Change, revision: number): void {
    const what = `${type} ${key} at ${revision}`;
    if (kv === null) {
      if (prev === null) this.#fail("kv: state", `${what}: there was no such key`);
      return;
    }
    const create = prev?.create ?? revision;
    const version = (prev?.version ?? 0) + 1;
    if (kv.mod !== revision || kv.create !== create || kv.version !== version) {
      this.#fail("kv: state", `${what}: ${JSON.stringify(kv)} after ${JSON.stringify(prev)}`);
    }
  }

  /** Attributes a revision to a call by the ID in its values. */
  #attribute(entry: Revision): void {
    const { revision, changes, seenAt } = entry;
    const id = Math.max(
      ...changes.map(({ kv }) => (kv === null ? 0 : Number.parseInt(kv.value, 10))),
    );
    if (id > 0) {
      const call = this.#writes.get(id);
      if (call === undefined || call.madeRevision > 0) {
        const twice = "by nobody, by one that had failed, or a second time";
        this.#oneWrite(`revision ${revision} was written ${twice}: operation ${id}`);
        return;
      }
      call.madeRevision = revision;
      if (call.outcome === "unknown") {
        this.#settle(call, entry);
        this.#writes.delete(id);
      }
      return;
    }
    if (this.leases.ended(changes, this.past.at(revision - 1), LEASED_SPACE, seenAt)) {
      entry.explained = true;
    } else this.#unexplained.push(entry);
  }

  /** Verifies a response whose revision the replay has reached. */
  #verify(call: Call): void {
    this.#writes.delete(call.id);
    if (this.#verifyByPast(call)) this.checked++;
    else this.unchecked++;
  }

  /** False when the states that the answer depends on are no longer known. */
  #verifyByPast(call: Call): boolean {
    const { operation, revision } = call;
    if (revision < this.past.oldest) return false;
    if (operation.type === "range") return this.#verifyRead(call, operation.revision ?? revision);
    return this.#isUnchanging(call) || this.#verifyWrite(call);
  }

  #verifyRead(call: Call, at: number): boolean {
    const { operation, compactedFloor } = call;
    if (at < this.past.oldest) return false;
    const serializable = operation.type === "range" && operation.serializable === true;
    if (!serializable && at < compactedFloor) {
      this.#fail("kv: response", `${textOf(call)} reads at ${at}, compacted to ${compactedFloor}`);
    }
    this.#compare(call, evaluate(operation, this.past.at(at)));
    return true;
  }

  /** A write that found nothing to do is a read at its revision. */
  #isUnchanging({ operation, revision, result }: Call): boolean {
    const { changes, result: wanted } = evaluate(operation, this.past.at(revision));
    return changes.length === 0 && result !== null && sameResult(result, wanted);
  }

  #verifyWrite(call: Call): boolean {
    const { operation, revision, floor } = call;
    if (revision <= floor) {
      this.#fail(
        "kv: real time",
        `${textOf(call)} is no newer than ${floor}, seen before its call`,
      );
    }
    if (revision - 1 < this.past.oldest) return false;
    const entry = this.#revisions.get(revision);
    const effect = evaluate(operation, this.past.at(revision - 1));
    this.#compare(call, effect);
    if (entry === undefined) return false;
    if (!sameList(entry.changes, effect.changes, sameChange)) {
      this.#durable(call, entry);
    } else if (entry.explained) this.#oneWrite(`${textOf(call)}: revision was another's already`);
    entry.explained = true;
    return true;
  }

  #compare(call: Call, { result: wanted }: Effect): void {
    if (call.result !== null && sameResult(call.result, wanted)) return;
    this.#fail("kv: response", `${textOf(call)}, and should have been ${JSON.stringify(wanted)}`);
  }

  #durable(call: Call, { revision, changes }: Revision): void {
    this.#fail("kv: durable", `${textOf(call)}; yet ${revision} did ${JSON.stringify(changes)}`);
  }

  #oneWrite(what: string): void {
    this.#fail("kv: one write, one revision", what);
  }

  /**
   * Checks a write with unknown outcome that did take effect: it must be complete, and later than
   * its call.
   */
  #settle(call: Call, entry: Revision): void {
    entry.explained = true;
    if (entry.revision - 1 < this.past.oldest) return;
    const { changes } = evaluate(call.operation, this.past.at(entry.revision - 1));
    if (!sameList(entry.changes, changes, sameChange)) this.#durable(call, entry);
    if (entry.revision <= call.floor) {
      this.#fail("kv: real time", `${textOf(call)} made ${entry.revision}, before its call`);
    }
  }

  /**
   * Attributes a deleting revision to a call with unknown outcome, or reports it as unrequested.
   */
  #explain(entry: Revision): void {
    const { revision, changes, seenAt } = entry;
    if (revision - 1 < this.past.oldest) return;
    const before = this.past.at(revision - 1);
    for (const call of this.#uncertainDeletions) {
      if (seenAt - call.returnedAt < UNCERTAIN_MS) break;
      this.#uncertainDeletions.delete(call);
    }
    const candidates = [...this.#uncertainDeletions].filter(
      ({ operation, floor, calledAt }) =>
        floor < revision &&
        calledAt <= seenAt &&
        sameList(evaluate(operation as DeleteOperation, before).changes, changes, sameChange),
    );
    if (!this.#deletions.explain(revision, candidates)) {
      this.#oneWrite(`revision ${revision} was asked for by nobody: ${JSON.stringify(changes)}`);
    }
    entry.explained = true;
  }

  #fail(guarantee: Guarantee, what: string): void {
    this.#report({ guarantee, what });
  }
}

function byRevision(events: readonly WatchedChange[]): WatchedChange[][] {
  const revisions: WatchedChange[][] = [];
  for (const event of events) {
    const last = revisions.at(-1);
    if (last?.[0]?.revision === event.revision) last.push(event);
    else revisions.push([event]);
  }
  return revisions;
}

export function textOf(call: Call): string {
  const { id, client, operation, outcome, revision, result, error } = call;
  const answer = outcome === "ok" ? `${JSON.stringify(result)} at ${revision}` : `${error}`;
  return `#${id} ${client} ${JSON.stringify(operation)} ${outcome} ${answer}`;
}
