import type { Buffer } from "node:buffer";
import type { WatchEvent } from "@flotilla/kv-client";
import type { WatchResponseHead } from "@flotilla/kv-client/internal";
import { encode, encodeEvents, writeWatchResponse } from "@flotilla/kv-client/internal";
import type { WatchBatch } from "../../watch/types.js";

/** The cached encodings of one batch. */
interface Encoded {
  readonly events: Uint8Array;
  /** Complete responses by watch ID. IDs start at 0 in each stream, so many watchers share one. */
  readonly messages: Map<number, Buffer>;
}

/** Maximum cached responses per batch. Others are rebuilt from the encoded events. */
const MESSAGES_MAX = 1_000;

/** Caches without and with previous values. An entry lives as long as the hub's batch. */
const encodings = [new WeakMap<WatchBatch, Encoded>(), new WeakMap<WatchBatch, Encoded>()];

function encodedOf(batch: WatchBatch, prevKv: boolean): Encoded {
  const cache = encodings[prevKv ? 1 : 0] as WeakMap<WatchBatch, Encoded>;
  return cache.getOrInsertComputed(batch, () => ({
    events: encodeEvents(batch.events, prevKv),
    messages: new Map(),
  }));
}

/**
 * Encodes the response for a batch. The hub gives equivalent watchers the same batch object, so its
 * events are encoded once for all of them.
 */
export function watchMessage(batch: WatchBatch, prevKv: boolean, head: WatchResponseHead): Buffer {
  if (batch.events.length === 0) return encode(writeWatchResponse, head);
  const { events, messages } = encodedOf(batch, prevKv);
  let message = messages.get(head.watchId);
  if (message === undefined) {
    message = encode(writeWatchResponse, head, events);
    if (messages.size < MESSAGES_MAX) messages.set(head.watchId, message);
  }
  return message;
}

/** Caches of split batches, without and with previous values. */
const splits = [
  new WeakMap<WatchBatch, readonly WatchBatch[]>(),
  new WeakMap<WatchBatch, readonly WatchBatch[]>(),
] as const;

/**
 * Splits a batch between revisions into parts of about `maxBytes` at most. A single revision is
 * never split here, however large. The result is cached for all watchers of the batch.
 */
export function splitBatch(
  batch: WatchBatch,
  prevKv: boolean,
  maxBytes: number,
): readonly WatchBatch[] {
  const known = splits[prevKv ? 1 : 0];
  return known.getOrInsertComputed(batch, () => cutBetweenRevisions(batch, prevKv, maxBytes));
}

function cutBetweenRevisions(
  batch: WatchBatch,
  prevKv: boolean,
  maxBytes: number,
): readonly WatchBatch[] {
  const parts: WatchBatch[] = [];
  let events: WatchEvent[] = [];
  let bytes = 0;
  for (const event of batch.events) {
    const last = events.at(-1);
    const size = eventBytes(event, prevKv);
    const revision = last?.kv.modRevision;
    if (revision !== undefined && revision < event.kv.modRevision && bytes + size > maxBytes) {
      parts.push({ revision, events });
      events = [];
      bytes = 0;
    }
    events.push(event);
    bytes += size;
  }
  if (parts.length === 0) return [batch];
  parts.push({ revision: batch.revision, events });
  return parts;
}

/** Encodes a batch's events in pieces of at most `maxBytes`. A larger event gets its own piece. */
export function eventPieces(batch: WatchBatch, prevKv: boolean, maxBytes: number): Buffer[] {
  const pieces: Buffer[] = [];
  let piece: WatchEvent[] = [];
  let bytes = 0;
  for (const event of batch.events) {
    const size = eventBytes(event, prevKv);
    if (piece.length > 0 && bytes + size > maxBytes) {
      pieces.push(encodeEvents(piece, prevKv));
      piece = [];
      bytes = 0;
    }
    piece.push(event);
    bytes += size;
  }
  if (piece.length > 0) pieces.push(encodeEvents(piece, prevKv));
  return pieces;
}

/** Returns an upper bound of the event's encoded size. */
function eventBytes(event: WatchEvent, withPrevKv: boolean): number {
  const previous = withPrevKv ? event.prevKv : null;
  const previousBytes = previous === null ? 0 : previous.key.length + previous.value.length + 80;
  return event.kv.key.length + event.kv.value.length + 100 + previousBytes;
}
