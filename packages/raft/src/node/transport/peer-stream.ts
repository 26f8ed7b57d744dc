import { type Client, type ClientDuplexStream, status } from "@grpc/grpc-js";
import { type NodeId, RaftError } from "../../index.js";
import { dialDirect } from "./direct-dial.js";
import type { DirectStream } from "./direct-stream.js";
import { asIs, type TlsOptions } from "./grpc-service.js";
import { type Agreement, agree, decodeHello, encodeHello, helloOf } from "./handshake.js";
import { decodeUnknownGroups } from "./wire.js";

/** A handshake gets as long as a ping does, and at least this. */
const HANDSHAKE_MS = 2_000;
/** How long to wait for the peer to close its side. */
const CLOSE_MS = 500;

/** The two endpoints of a stream, and its limits. */
export interface PeerAddress {
  readonly clusterId: string;
  readonly id: NodeId;
  readonly peer: NodeId;
  readonly address: string;
  readonly maxMessageBytes: number;
  /** Idle milliseconds before a ping. */
  readonly keepaliveMs: number;
}

export interface PeerStreamOptions extends PeerAddress {
  readonly client: Client;
  /** The gRPC method. */
  readonly path: string;
  readonly tls: TlsOptions | undefined;
  /** Called with the negotiated protocol after the handshake. */
  readonly onAgreed: (agreement: Agreement) => void;
  /** Called whenever the stream becomes writable. */
  readonly onWritable: () => void;
  /** Called with groups that the peer does not know. */
  readonly onUnknown: (groups: readonly number[]) => void;
  /** Called when the stream ends. `refusal` is set if either side rejected the other. */
  readonly onEnd: (refusal: RaftError | null) => void;
}

/** A message destination. `write` returns false if its buffer is full. */
interface Sink {
  readonly write: (bytes: Buffer) => boolean;
}

/**
 * One message stream to a peer, until it breaks. gRPC handles the handshake and liveness. If both
 * sides support it, the messages use a separate plain socket.
 */
export class PeerStream {
  readonly #options: PeerStreamOptions;
  readonly #call: ClientDuplexStream<Buffer, Buffer>;
  #direct: DirectStream | null = null;
  /** The gRPC call or the direct socket, whichever carries the messages. Null until decided. */
  #sink: Sink | null = null;
  #blocked = false;
  #refusal: RaftError | null = null;
  #ended = false;

  constructor(options: PeerStreamOptions) {
    this.#options = options;
    const { client, path } = options;
    const call = client.makeBidiStreamRequest<Buffer, Buffer>(path, asIs, asIs);
    this.#call = call;
    const timer = setTimeout(
      () => call.cancel(),
      Math.max(HANDSHAKE_MS, options.keepaliveMs),
    ).unref();
    call.once("data", (bytes: Buffer) => {
      clearTimeout(timer);
      this.#greeted(bytes);
      call.on("data", (answer: Buffer) => this.#answered(answer));
    });
    call.on("drain", () => this.#drained(call));
    call.on("error", () => {});
    call.on("status", ({ code, details }) => {
      clearTimeout(timer);
      this.#refusal ??= this.#refusalIn(code, details);
      this.#over();
    });
    call.write(this.#hello());
  }

  get isWritable(): boolean {
    return this.#sink !== null && !this.#blocked;
  }

  /** Sends a message. Call only while `isWritable` is true. */
  write(bytes: Buffer): void {
    this.#blocked = this.#sink?.write(bytes) === false;
  }

  /** Flushes pending writes, then closes. */
  end(): void {
    if (this.#sink === null) {
      this.destroy();
      return;
    }
    this.#ended = true;
    this.#call.end();
    this.#direct?.end();
    setTimeout(() => this.destroy(), CLOSE_MS).unref();
  }

  /** Closes immediately, without flushing. */
  destroy(): void {
    this.#call.cancel();
    this.#direct?.destroy();
  }

  /** Converts a gRPC status to a rejection error. Returns null for an ordinary disconnect. */
  #refusalIn(code: status, details: string): RaftError | null {
    if (code === status.FAILED_PRECONDITION) return new RaftError("wrong-cluster", details);
    const at = `the member at ${this.#options.address}`;
    if (code === status.UNAUTHENTICATED) {
      return new RaftError("bad-certificate", `${at} rejected this member: ${details}`);
    }
    // gRPC reports a failed TLS handshake as UNAVAILABLE, with the cause only in the text.
    const [, why] =
      /Last error: Error(?: \[\w+\])?: (.*certificate.*?)\.? Resolution/.exec(details) ?? [];
    return why === undefined
      ? null
      : new RaftError("bad-certificate", `${at} was rejected: ${why}`);
  }

  #hello(): Buffer {
    const { clusterId, id, peer } = this.#options;
    return encodeHello(helloOf(clusterId, id, peer));
  }

  #greeted(bytes: Buffer): void {
    try {
      this.#options.onAgreed(this.#agree(bytes));
      this.#openDirect();
    } catch (error) {
      this.#refusal = RaftError.is(error) ? error : new RaftError("invalid-config", String(error));
      this.#call.cancel();
    }
  }

  /**
   * Negotiates the protocol from the peer's hello.
   * @throws RaftError if it is not the expected peer
   */
  #agree(bytes: Buffer): Agreement {
    const { clusterId, id, peer, address } = this.#options;
    const theirs = decodeHello(bytes);
    const agreement = agree(theirs, { clusterId, id });
    if (theirs.from === peer) return agreement;
    throw new RaftError(
      "wrong-cluster",
      `the member at ${address} has ID ${theirs.from}, not ${peer}`,
    );
  }

  /** Dials the direct socket, falling back to gRPC. If it breaks later, the whole stream ends. */
  #openDirect(): void {
    const { address, tls, maxMessageBytes, keepaliveMs } = this.#options;
    const timer = setTimeout(() => direct.destroy(), Math.max(HANDSHAKE_MS, keepaliveMs)).unref();
    const direct = dialDirect({
      address,
      tls,
      maxMessageBytes,
      keepaliveMs,
      hello: this.#hello(),
      onReady: (answer) => {
        this.#agree(answer);
        clearTimeout(timer);
        this.#use(direct);
      },
      onMessage: (bytes) => this.#answered(bytes),
      onDrain: () => this.#drained(direct),
      onClose: () => {
        clearTimeout(timer);
        if (this.#sink === null) this.#use(this.#call);
        else this.#call.cancel();
      },
    });
    this.#direct = direct;
  }

  #use(sink: Sink): void {
    this.#sink = sink;
    this.#options.onWritable();
  }

  #drained(sink: Sink): void {
    if (sink !== this.#sink) return;
    this.#blocked = false;
    this.#options.onWritable();
  }

  #answered(bytes: Buffer): void {
    try {
      const groups = decodeUnknownGroups(bytes);
      if (groups.length > 0) this.#options.onUnknown(groups);
    } catch {
      this.#call.cancel();
    }
  }

  #over(): void {
    // After `end()`, let the direct socket finish flushing.
    if (!this.#ended) this.#direct?.destroy();
    this.#options.onEnd(this.#refusal);
  }
}
