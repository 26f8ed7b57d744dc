import { addAbortListener } from "node:events";
import { type Client, type ClientDuplexStream, status } from "@grpc/grpc-js";
import type { Message, NodeId } from "../../index.js";
import { asIs, METHODS } from "./grpc-service.js";
import { type Agreement, decodeHello, encodeHello, helloOf } from "./handshake.js";
import { CHUNK, decodeWanted, encodeChunk } from "./snapshot-transfer.js";
import { encodeEnvelope } from "./wire.js";

/** A transfer is aborted after this long without progress. */
const STALL_MS = 30_000;
/** Attempts per chunk. Repeated corruption in transit indicates a persistent fault. */
const ATTEMPTS = 4;
const END: Uint8Array = new Uint8Array(0);

/** Parameters of one snapshot transfer. */
export interface SnapshotSending {
  readonly client: Client;
  readonly clusterId: string;
  readonly id: NodeId;
  readonly peer: NodeId;
  readonly agreement: Agreement;
  readonly group: number;
  readonly message: Message;
  /** The file's bytes from an offset on. */
  readonly open: (from: number) => AsyncIterable<Uint8Array>;
  readonly signal: AbortSignal;
  /** Called with the number of file bytes sent. */
  readonly onSent: (bytes: number) => void;
}

/** Sends a snapshot's file and message. Rejects if the peer did not store it. */
export async function sendSnapshot(sending: SnapshotSending): Promise<void> {
  const { client, clusterId, id: from, peer: to, group, message, agreement, signal } = sending;
  signal.throwIfAborted();
  const call = client.makeBidiStreamRequest<Buffer, Buffer>(METHODS.snapshot, asIs, asIs);
  using _abort = addAbortListener(signal, () => call.cancel());
  try {
    const answers = new Responses(call);
    call.write(encodeHello(helloOf(clusterId, from, to)));
    const envelope = { clusterId, group, from, to, messages: [message] };
    call.write(encodeEnvelope(envelope, agreement.version));
    await sendWanted(call, answers, sending);
    call.end();
    await answers.ended();
  } finally {
    call.cancel();
  }
}

/** Sends chunks one at a time, starting at the offset that the receiver requests. */
async function sendWanted(
  call: ClientDuplexStream<Buffer, Buffer>,
  answers: Responses,
  { open, onSent }: SnapshotSending,
): Promise<void> {
  decodeHello(await answers.next());
  let offset = decodeWanted(await answers.next());
  for await (const chunk of chunksOf(open(offset))) {
    const after = offset + chunk.length;
    for (let attempt = 1; offset < after; attempt++) {
      call.write(encodeChunk(offset, chunk));
      onSent(chunk.length);
      const wanted = decodeWanted(await answers.next());
      if (wanted === after) offset = after;
      else if (wanted !== offset || attempt === ATTEMPTS) {
        throw new Error(
          `the peer requested offset ${wanted} after bytes ${offset} to ${after} were sent`,
        );
      }
    }
  }
  call.write(encodeChunk(offset, END));
}

/** The file's bytes in chunks of {@link CHUNK}, the last one shorter. */
async function* chunksOf(file: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let length = 0;
  for await (const piece of file) {
    for (let at = 0; at < piece.length;) {
      const part = piece.subarray(at, at + CHUNK - length);
      parts.push(part);
      length += part.length;
      at += part.length;
      if (length < CHUNK) continue;
      yield Buffer.concat(parts);
      parts = [];
      length = 0;
    }
  }
  if (length > 0) yield Buffer.concat(parts);
}

/** Buffers the peer's responses and the call's final status. */
class Responses {
  readonly #unread: Buffer[] = [];
  #end: { readonly error: Error | null } | null = null;
  #wake: () => void = () => {};

  constructor(call: ClientDuplexStream<Buffer, Buffer>) {
    call.on("data", (bytes: Buffer) => {
      this.#unread.push(bytes);
      this.#wake();
    });
    call.on("error", () => {});
    call.on("status", ({ code, details }) => {
      this.#end = { error: code === status.OK ? null : new Error(details) };
      this.#wake();
    });
  }

  async next(): Promise<Buffer> {
    if (this.#unread.length === 0 && !this.#end) await this.#waitForResponse(STALL_MS);
    const bytes = this.#unread.shift();
    if (bytes) return bytes;
    if (this.#end) throw this.#end.error ?? new Error("the peer ended the call early");
    throw new Error("the peer is not responding");
  }

  /** Resolves once the peer has stored the snapshot. There is no timeout. */
  async ended(): Promise<void> {
    while (!this.#end) await this.#waitForResponse(0);
    if (this.#end.error) throw this.#end.error;
  }

  /** Waits for a response or the final status, for at most `ms`. 0 means no timeout. */
  async #waitForResponse(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = ms > 0 ? setTimeout(resolve, ms).unref() : undefined;
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
