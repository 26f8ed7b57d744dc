import type { Buffer } from "node:buffer";
import { status } from "@grpc/grpc-js";
import { KvError } from "../api/errors.js";
import type { KeyValuePair, RangeRequest, RangeResult } from "../api/types.js";
import {
  encode,
  Reader,
  readRangeResponse,
  readRangeStreamResponse,
  type WithHeader,
  writeRangeRequest,
} from "../codec/index.js";
import { aborted } from "./abort.js";
import { type CallFailure, grpcFailure } from "./call-failure.js";
import type { Caller } from "./caller.js";
import type { CallSettings, GrpcChannel } from "./grpc-channel.js";
import type { RangeOptions } from "./key-value.js";

const PATH = "/etcdserverpb.KV/RangeStream";
/** Page size for servers without RangeStream. */
const PAGE_KEYS = 1000;

/** Range options, without those that need all keys at once. */
export type RangeStreamOptions = Omit<RangeOptions, "sortOrder" | "sortTarget">;

/** One part of a streamed range. Keys are in order, and all parts have the same revision. */
export interface RangePart {
  readonly kvs: readonly KeyValuePair[];
  /** Null except in the last part. */
  readonly end: {
    /** The store revision of all parts. */
    readonly revision: number;
    /** Number of keys in the range, ignoring the limit. */
    readonly count: number;
    /** True if the limit truncated the result. */
    readonly more: boolean;
  } | null;
}

type Part = WithHeader<RangeResult>;

/**
 * Reads a range in parts. Until the first part arrives, the call fails over like any read. After
 * that, losing the server ends the stream with an error.
 */
export async function* rangeStream(
  caller: Caller,
  request: RangeRequest,
  signal: AbortSignal | undefined,
): AsyncGenerator<RangePart, void, undefined> {
  let opened: Opened;
  try {
    opened = await caller.run({ idempotent: true, signal }, (channel, settings) =>
      open(channel, request, settings),
    );
  } catch (error) {
    if (!isUnimplemented(error)) throw error;
    yield* pages(caller, request, signal);
    return;
  }
  const { first, rest, cancel } = opened;
  try {
    for (let part: Part | null = first; part !== null;) {
      const next = await rest();
      yield partOf(part, next === null);
      part = next;
    }
  } finally {
    cancel();
  }
}

/** A stream whose first part has arrived. */
interface Opened {
  readonly first: Part;
  /** The next part; null at the end. */
  rest(): Promise<Part | null>;
  cancel(): void;
}

/** Rejects with a {@link CallFailure}. */
async function open(
  channel: GrpcChannel,
  request: RangeRequest,
  { signal, timeoutMs, metadata }: CallSettings,
): Promise<Opened> {
  if (signal?.aborted === true) throw aborted(signal);
  const stream = channel.bidi(PATH, metadata);
  const cancel = (): void => stream.cancel();
  const parts: AsyncIterator<Buffer> = stream[Symbol.asyncIterator]();
  const next = async (): Promise<Part | null> => {
    const { value, done } = await parts.next();
    return done === true ? null : readRangeStreamResponse(new Reader(value));
  };
  let isLate = false;
  const failureOf = (error: unknown): CallFailure => {
    if (isLate) return grpcFailure({ code: status.DEADLINE_EXCEEDED }, channel.address);
    return signal?.aborted === true ? aborted(signal) : grpcFailure(error, channel.address);
  };
  // Errors reach the reader through the iterator. Ignore those emitted when there is no reader.
  stream.on("error", () => {});
  const timer = setTimeout(() => {
    isLate = true;
    cancel();
  }, timeoutMs);
  signal?.addEventListener("abort", cancel, { once: true });
  const end = (): void => {
    signal?.removeEventListener("abort", cancel);
    cancel();
  };
  const rest = async (): Promise<Part | null> => {
    try {
      return await next();
    } catch (error) {
      throw failureOf(error).error;
    }
  };
  stream.write(encode(writeRangeRequest, request));
  stream.end();
  try {
    const first = await next();
    if (first === null)
      throw new KvError("internal", `${channel.address} sent an empty range stream`);
    return { first, rest, cancel: end };
  } catch (error) {
    end();
    throw failureOf(error);
  } finally {
    clearTimeout(timer);
  }
}

function partOf({ header, result }: Part, isLast: boolean): RangePart {
  const { kvs, count, more } = result;
  return { kvs, end: isLast ? { revision: header.revision, count, more } : null };
}

function isUnimplemented(error: unknown): boolean {
  if (!KvError.is(error)) return false;
  return /unknown method RangeStream/.test(error.message);
}

/** Fallback for servers without RangeStream: reads pages at the revision of the first. */
async function* pages(
  caller: Caller,
  request: RangeRequest,
  signal: AbortSignal | undefined,
): AsyncGenerator<RangePart, void, undefined> {
  const { key, rangeEnd } = request;
  let left = request.limit || Number.POSITIVE_INFINITY;
  let first: Part | null = null;
  let from = key;
  for (;;) {
    const revision = request.revision || (first?.header.revision ?? 0);
    const limit = request.countOnly === true ? 0 : Math.min(left, PAGE_KEYS);
    const page = { ...request, key: from, limit, revision };
    const bytes = await caller.unary("/etcdserverpb.KV/Range", encode(writeRangeRequest, page), {
      idempotent: true,
      signal,
    });
    const part: Part = readRangeResponse(new Reader(bytes));
    first ??= part;
    const { kvs, more } = part.result;
    left -= kvs.length;
    const last = kvs.at(-1);
    const isLast = !more || left <= 0 || last === undefined || rangeEnd === undefined;
    const { count } = first.result;
    yield { kvs, end: isLast ? { revision: first.header.revision, count, more } : null };
    if (isLast) return;
    from = Uint8Array.from([...last.key, 0]);
  }
}
