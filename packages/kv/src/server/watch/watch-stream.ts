import { Buffer } from "node:buffer";
import { KvError } from "@flotilla/kv-client";
import type {
  ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
} from "@flotilla/kv-client/internal";
import { encode, writeWatchResponse } from "@flotilla/kv-client/internal";
import { allowRange, maskBatch } from "../../access/checks.js";
import type { AuthGuard, Caller } from "../../auth/auth-guard.js";
import type { RequestGate } from "../../limits/request-gate.js";
import type { WatchBatch, WatchEnd, Watcher } from "../../watch/types.js";
import type { WatchHub } from "../../watch/watch-hub.js";
import type { Limits } from "../backend.js";
import { toKvError } from "../backend.js";
import { eventPieces, splitBatch, watchMessage } from "./encoding.js";

/** Where a stream's responses go. */
export interface WatchOutput {
  /** Always accepts the message. Returns false if full, until {@link WatchStream.drained}. */
  write(message: Uint8Array): boolean;
  /** Ends the stream with an error. */
  fail(error: KvError): void;
}

/** etcd's watch ID for stream-level responses: a failed create, or a requested progress report. */
const NO_WATCH_ID = -1;
/** Maximum requests per stream that are waiting for authorization. */
const WAITING_MAX = 10_000;
const SMALLEST_KEY = Uint8Array.of(0);
/** Estimated memory per watch, excluding its keys. */
const WATCH_BYTES = 1024;

/** Called when a watch is created or rejected. */
export type OnWatchCreated = (
  keys: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined },
  user: string,
  error: KvError | null,
) => void;

/** The dependencies of a watch stream, provided by a member or a proxy. */
export interface WatchBackend {
  readonly hub: Pick<WatchHub, "watch">;
  readonly guard: Pick<AuthGuard, "author" | "checkRead" | "enabled" | "mayRead" | "stamp">;
  readonly gate: Pick<RequestGate, "openWatch">;
  readonly limits: Pick<Limits, "maxRequestBytes">;
  header(revision?: number): ResponseHeader;
}

interface Entry {
  readonly id: number;
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  /** The version of the permissions (`AuthGuard.stamp`) when this watch was last authorized. */
  authStamp: number;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly watcher: Watcher;
  /** Releases the watch's slot in the request gate. */
  readonly releaseSlot: () => void;
}

/**
 * One stream of the Watch service, with any number of watchers identified by ID. The transport
 * bounds the data in flight: once it is full, each watcher delivers at most one more batch, then
 * waits for {@link WatchStream.drained} and catches up from history.
 */
export class WatchStream {
  readonly #backend: WatchBackend;
  readonly #output: WatchOutput;
  readonly #caller: Caller | undefined;
  readonly #onCreated: OnWatchCreated | null;
  /** The user name; empty for an unauthenticated client. */
  #user: string;
  /** While authentication is on, requests are chained here to keep them in order. */
  #authorizing: Promise<void> | null = null;
  #waiting = 0;
  readonly #entries = new Map<number, Entry>();
  /** The watches that wait for {@link WatchStream.drained}. */
  readonly #paused = new Set<Entry>();
  #nextId = 0;
  #bytes = 0;
  /** The watchers that a pending stream-wide progress request is still waiting for. */
  #awaited: Set<number> | null = null;
  #open = true;

  /**
   * Without a `caller`, any key may be watched. `onCreated` is called for each created or rejected
   * watch.
   */
  constructor(
    backend: WatchBackend,
    output: WatchOutput,
    caller?: Caller,
    onCreated: OnWatchCreated | null = null,
  ) {
    this.#backend = backend;
    this.#output = output;
    this.#onCreated = onCreated;
    this.#caller = caller;
    this.#user = caller?.commonName ?? "";
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Estimated memory of the stream's watches, including those waiting to start. */
  get bytes(): number {
    return this.#bytes;
  }

  receive(message: WatchRequest): void {
    if (this.#authorizing === null && !this.#backend.guard.enabled) {
      this.#handle(message);
      return;
    }
    if (this.#waiting >= WAITING_MAX) {
      this.#output.fail(new KvError("too-many-requests"));
      return;
    }
    this.#waiting++;
    const copy = message.type === "create" ? copyCreateRequest(message.request) : message;
    const cost = copy.type === "create" ? costOf(copy.request) : 0;
    this.#bytes += cost;
    const done = (this.#authorizing ?? Promise.resolve()).then(async () => {
      if (this.#open) await this.#handleChecked(copy);
      this.#waiting--;
      this.#bytes -= cost;
      if (this.#authorizing === done) this.#authorizing = null;
    });
    this.#authorizing = done;
  }

  async #handleChecked(message: WatchRequest): Promise<void> {
    if (message.type === "create") {
      const range = watchedRange(message.request);
      try {
        const { guard } = this.#backend;
        const author = await guard.author(this.#caller);
        this.#user = author.user;
        if (range !== null) guard.checkRead(author, range.key, range.rangeEnd);
      } catch (error) {
        const refusal = toKvError(error);
        this.#onCreated?.(message.request, this.#user, refusal);
        this.#refuse(grpcText(refusal));
        return;
      }
      if (!this.#open) return;
    }
    this.#handle(message);
  }

  #handle(message: WatchRequest): void {
    if (message.type === "create") this.#create(message.request);
    else if (message.type === "cancel") this.#cancel(message.watchId);
    else if (message.type === "progress") this.#requestProgress();
  }

  /** The transport has room again. */
  drained(): void {
    const paused = [...this.#paused];
    this.#paused.clear();
    for (const entry of paused) entry.watcher.resume();
  }

  /** Cancels every watcher and stops writing. */
  close(): void {
    this.#open = false;
    for (const entry of this.#entries.values()) {
      entry.watcher.cancel();
      entry.releaseSlot();
    }
    this.#entries.clear();
    this.#paused.clear();
  }

  #create(request: WatchCreateRequest): void {
    if (request.watchId !== 0 && this.#entries.has(request.watchId)) {
      this.#refuse("mvcc: duplicate watch ID provided on the WatchStream");
      return;
    }
    const id = request.watchId !== 0 ? request.watchId : this.#freeId();
    try {
      this.#start(id, request);
    } catch (error) {
      if (!KvError.is(error)) throw error;
      this.#onCreated?.(request, this.#user, error);
      this.#refuse(error.code === "permission-denied" ? grpcText(error) : error.message);
    }
  }

  /** The hub calls no sink before `watch` returns, so the `created` response is sent first. */
  #start(id: number, request: WatchCreateRequest): void {
    const range = watchedRange(request);
    if (range === null) {
      this.#refuse("mvcc: watcher range is empty");
      return;
    }
    // As in etcd, a negative revision is an error here, although Range treats it as the newest.
    if (request.startRevision < 0) throw new KvError("compacted");
    if (this.#caller?.policy !== undefined) allowRange(this.#caller.policy, range);
    const { noPut, noDelete } = request;
    const releaseSlot = this.#backend.gate.openWatch(range);
    const watcher = this.#backend.hub.watch(
      {
        ...range,
        startRevision: request.startRevision,
        progress: request.progressNotify,
        filters: [
          ...(noPut ? (["no-put"] as const) : []),
          ...(noDelete ? (["no-delete"] as const) : []),
        ],
      },
      {
        deliver: (batch) => this.#deliver(entry, batch),
        ended: (end) => this.#ended(entry, end),
      },
    );
    const { prevKv, fragment } = request;
    const authStamp = this.#backend.guard.stamp;
    const entry: Entry = { ...range, id, prevKv, fragment, watcher, releaseSlot, authStamp };
    this.#entries.set(id, entry);
    this.#bytes += costOf(entry);
    this.#onCreated?.(range, this.#user, null);
    this.#sendResponse({ watchId: id, created: true });
    if (this.#awaited?.add(id)) watcher.requestProgress();
  }

  #freeId(): number {
    while (this.#entries.has(this.#nextId)) this.#nextId += 1;
    return this.#nextId++;
  }

  #refuse(cancelReason: string): void {
    this.#sendResponse({ watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason });
  }

  #sendResponse(head: {
    readonly watchId: number;
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly cancelReason?: string;
    readonly compactRevision?: number;
  }): void {
    if (!this.#open) return;
    this.#output.write(encode(writeWatchResponse, { header: this.#backend.header(), ...head }));
  }

  #cancel(id: number): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    entry.watcher.cancel();
    this.#remove(entry);
    this.#sendResponse({ watchId: id, canceled: true });
  }

  #remove(entry: Entry): void {
    this.#entries.delete(entry.id);
    this.#bytes -= costOf(entry);
    entry.releaseSlot();
    this.#paused.delete(entry);
    this.#recordProgress(entry.id);
  }

  #deliver(entry: Entry, batch: WatchBatch): boolean {
    if (entry.authStamp !== this.#backend.guard.stamp && !this.#isStillAllowed(entry)) return true;
    if (batch.events.length === 0 && this.#recordProgress(entry.id)) return true;
    const policy = this.#caller?.policy;
    const hasRoom = this.#write(entry, policy?.masked ? maskBatch(policy, batch) : batch);
    if (!hasRoom) this.#paused.add(entry);
    return hasRoom;
  }

  /** Rechecks permissions. Unlike in etcd, a revocation ends the watch before its next event. */
  #isStillAllowed(entry: Entry): boolean {
    const { guard } = this.#backend;
    entry.authStamp = guard.stamp;
    const isExempt = this.#caller === undefined || this.#caller.policy?.isExemptFromRoles;
    if (isExempt || guard.mayRead(this.#user, entry.key, entry.rangeEnd)) {
      return true;
    }
    entry.watcher.cancel();
    this.#remove(entry);
    const cancelReason = grpcText(new KvError("permission-denied"));
    this.#sendResponse({ watchId: entry.id, canceled: true, cancelReason });
    return false;
  }

  #write(entry: Entry, batch: WatchBatch): boolean {
    const limit = this.#backend.limits.maxRequestBytes;
    if (batch.events.length <= 1) return this.#writeWhole(entry, batch);
    let hasRoom = true;
    for (const part of splitBatch(batch, entry.prevKv, limit)) {
      const pieces = entry.fragment ? eventPieces(part, entry.prevKv, limit) : [];
      hasRoom =
        pieces.length > 1 ? this.#writePieces(entry, part, pieces) : this.#writeWhole(entry, part);
    }
    return hasRoom;
  }

  #writeWhole(entry: Entry, batch: WatchBatch): boolean {
    const header = this.#backend.header(batch.revision);
    return this.#output.write(watchMessage(batch, entry.prevKv, { header, watchId: entry.id }));
  }

  #writePieces(entry: Entry, batch: WatchBatch, pieces: readonly Buffer[]): boolean {
    const header = this.#backend.header(batch.revision);
    let hasRoom = true;
    pieces.forEach((piece, i) => {
      const head = { header, watchId: entry.id, fragment: i < pieces.length - 1 };
      hasRoom = this.#output.write(encode(writeWatchResponse, head, piece));
    });
    return hasRoom;
  }

  #ended(entry: Entry, end: WatchEnd): void {
    this.#remove(entry);
    if (end.reason === "compacted") {
      const { compactRevision } = end;
      this.#sendResponse({ watchId: entry.id, canceled: true, compactRevision });
      return;
    }
    if (end.reason === "refused") {
      this.#sendResponse({ watchId: entry.id, canceled: true, cancelReason: end.error.message });
      return;
    }
    if (!this.#open) return;
    this.#output.fail(
      end.reason === "closed"
        ? new KvError("stopped")
        : new KvError("internal", "the watcher failed", { cause: end.error }),
    );
  }

  /**
   * Requests stream-wide progress. The response has ID −1 and is sent once every watcher has caught
   * up with the store. Concurrent requests share one response.
   */
  #requestProgress(): void {
    if (this.#awaited !== null) return;
    this.#awaited = new Set(this.#entries.keys());
    for (const entry of [...this.#entries.values()]) entry.watcher.requestProgress();
    this.#recordProgress(NO_WATCH_ID);
  }

  /**
   * Records a watcher's progress and returns true if it was awaited. The last one triggers the
   * response, unless others have fallen behind again: clients apply its revision to every watcher.
   */
  #recordProgress(id: number): boolean {
    if (this.#awaited === null) return false;
    const awaited = this.#awaited.delete(id);
    if (this.#awaited.size === 0) {
      this.#awaited = null;
      const areSynced = [...this.#entries.values()].every(({ watcher }) => watcher.synced);
      if (areSynced) this.#sendResponse({ watchId: NO_WATCH_ID });
      else this.#requestProgress();
    }
    return awaited;
  }
}

/** Estimates a watch's memory. Keys count twice, because the hub has its own copy. */
function costOf({ key, rangeEnd }: Pick<WatchCreateRequest, "key" | "rangeEnd">): number {
  return WATCH_BYTES + 2 * (key.length + (rangeEnd?.length ?? 0));
}

/** Copies a request, so that it does not reference the buffer it was decoded from. */
export function copyCreateRequest(
  request: WatchCreateRequest,
): Extract<WatchRequest, { type: "create" }> {
  const { key, rangeEnd } = request;
  const own = rangeEnd === undefined ? {} : { rangeEnd: Uint8Array.from(rangeEnd) };
  return { type: "create", request: { ...request, key: Uint8Array.from(key), ...own } };
}

/** Interprets a watched range as etcd does. Returns null if the range is empty. */
function watchedRange(
  request: WatchCreateRequest,
): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } | null {
  const key = request.key.length === 0 ? SMALLEST_KEY : Uint8Array.from(request.key);
  if (request.rangeEnd === undefined || request.rangeEnd.length === 0) return { key };
  const rangeEnd = Uint8Array.from(request.rangeEnd);
  const all = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return all || Buffer.compare(key, rangeEnd) < 0 ? { key, rangeEnd } : null;
}

/** Formats an error like gRPC for Go. etcd's client logs in again only for this exact format. */
function grpcText({ status, message }: KvError): string {
  return `rpc error: code = ${status} desc = ${message}`;
}
