import { type ServerDuplexStream, status } from "@grpc/grpc-js";
import { type Message, MessageType, type NodeId, RaftError } from "../../index.js";
import type { TransportHandlers } from "../types.js";
import { agree, decodeHello, encodeHello, helloOf } from "./handshake.js";
import { decodeChunk, encodeWanted } from "./snapshot-transfer.js";
import { decodeEnvelope } from "./wire.js";

type Call = ServerDuplexStream<Buffer, Buffer>;

/** Maximum concurrent incoming snapshots, across all groups. */
const MAX_INCOMING = 4;

/** An incoming snapshot transfer. */
interface Incoming {
  readonly from: NodeId;
  readonly term: number;
  readonly abort: (error: Error) => void;
  ended: Promise<void>;
}

export interface SnapshotReceiverOptions {
  readonly clusterId: string;
  readonly id: NodeId;
  /** Returns a group's handlers, or null if the group is not open. */
  readonly handlersOf: (group: number) => TransportHandlers | null;
  readonly onReceived: (from: NodeId, bytes: number, ms: number) => void;
}

/** Creates an error with the gRPC status code to return to the caller. */
export function refusal(code: status, message: string): Error {
  return Object.assign(new Error(message), { code });
}

/**
 * Receives snapshots: one per group and four in total. Further senders are told to retry. A new
 * transfer from the same member, or from a later term, replaces the group's current one, whose
 * sender must have failed or given up.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  readonly #incoming: Map<number, Incoming> = new Map();

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Serves one call. Rejects if the snapshot was not stored. */
  async serve(call: Call): Promise<void> {
    const { clusterId, id, handlersOf } = this.#options;
    const { promise: aborted, reject: abort } = Promise.withResolvers<never>();
    const source: AsyncIterator<Buffer> = call[Symbol.asyncIterator]();
    const ended = aborted.catch(() => {});
    const next = async (what: string): Promise<Buffer> => {
      const { value, done } = await Promise.race([source.next(), aborted]);
      if (done) throw new TypeError(`the stream ended before ${what}`);
      return value;
    };
    const hello = decodeHello(await next("the hello"));
    agree(hello, { clusterId, id });
    call.write(encodeHello(helloOf(clusterId, id, hello.from)));
    const { group, messages } = decodeEnvelope(Uint8Array.from(await next("the message")));
    const handlers = handlersOf(group);
    if (!handlers) throw refusal(status.NOT_FOUND, `unknown group ${group}`);
    const message = snapshotMessage(messages);
    const incoming: Incoming = { from: hello.from, term: message.term, abort, ended };
    await this.#admit(group, incoming);
    const work = this.#store(call, next, message, handlers, hello.from);
    incoming.ended = work.then(
      () => {},
      () => {},
    );
    try {
      await work;
    } finally {
      if (this.#incoming.get(group) === incoming) this.#incoming.delete(group);
    }
    handlers.receive([message]);
    call.end();
  }

  async #store(
    call: Call,
    next: (what: string) => Promise<Buffer>,
    message: Message,
    handlers: TransportHandlers,
    peer: NodeId,
  ): Promise<void> {
    const begun = performance.now();
    const { index, term } = message.snapshot!.metadata;
    const from = (await handlers.snapshotLength?.(index, term)) ?? 0;
    let length = from;
    const requestChunk = (offset: number): void => void call.write(encodeWanted(offset));
    requestChunk(from);
    const counted = async function* (): AsyncGenerator<Uint8Array> {
      for await (const bytes of fileBytes(next, from, requestChunk)) {
        length += bytes.length;
        yield bytes;
      }
    };
    await handlers.storeSnapshot(index, term, counted(), from);
    this.#options.onReceived(peer, length - from, performance.now() - begun);
  }

  async #admit(group: number, incoming: Incoming): Promise<void> {
    const current = this.#incoming.get(group);
    if (!current && this.#incoming.size >= MAX_INCOMING) {
      throw refusal(status.UNAVAILABLE, `busy: ${MAX_INCOMING} snapshots are being received`);
    }
    if (current && current.from !== incoming.from && current.term >= incoming.term) {
      throw refusal(status.UNAVAILABLE, "busy: another snapshot is being received");
    }
    this.#incoming.set(group, incoming);
    if (!current) return;
    current.abort(new RaftError("snapshot-out-of-date", "superseded by another snapshot"));
    await current.ended;
    if (this.#incoming.get(group) === incoming) return;
    throw new RaftError("snapshot-out-of-date", "superseded by another snapshot");
  }
}

function snapshotMessage(messages: readonly Message[]): Message {
  const message = messages[0];
  if (message?.type === MessageType.Snap && message.snapshot) return message;
  throw new TypeError("expected a snapshot's message");
}

/**
 * Yields the file from offset `from`. `requestChunk` asks for each chunk, and asks again for a
 * damaged one.
 */
async function* fileBytes(
  next: (what: string) => Promise<Buffer>,
  from: number,
  requestChunk: (offset: number) => void,
): AsyncGenerator<Uint8Array> {
  let nextOffset = from;
  for (;;) {
    const { offset, bytes, isIntact } = decodeChunk(await next("the end of the file"));
    if (offset !== nextOffset)
      throw new TypeError(`received offset ${offset}, expected ${nextOffset}`);
    if (bytes.length === 0) return;
    if (isIntact) {
      nextOffset += bytes.length;
      yield bytes;
    }
    requestChunk(nextOffset);
  }
}
