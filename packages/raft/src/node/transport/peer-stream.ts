import { type Client, type ClientDuplexStream, status } from "@grpc/grpc-js";
import { type NodeId, RaftError } from "../../index.js";
import { dialDirect } from "./direct-dial.js";
import type { DirectStream } from "./direct-stream.js";
import { asIs, type TlsOptions } from "./grpc-service.js";
import {
  type Agreement,
  agree,
  decodeHello,
  encodeHello,
  Feature,
  has,
  helloOf,
} from "./handshake.js";
import { decodeUnknownGroups } from "./wire.js";

const HANDSHAKE_MS = 2_000;
/** How long the other side may take to end as well. */
const CLOSE_MS = 500;

/** Who opens a stream, and to whom. */
export interface PeerAddress {
  readonly clusterId: string;
  readonly id: NodeId;
  readonly peer: NodeId;
  readonly address: string;
  readonly maxMessageBytes: number;
  /** Milliseconds of silence before a sign of life is asked for. */
  readonly keepaliveMs: number;
}

export interface PeerStreamOptions extends PeerAddress {
  readonly client: Client;
  /** The gRPC method. */
  readonly path: string;
  readonly tls: TlsOptions | undefined;
  /** The peer has answered: what both sides can. */
  readonly onAgreed: (agreement: Agreement) => void;
  /** Messages are taken, for the first time or again. */
  readonly onWritable: () => void;
  /** The peer does not know these groups. */
  readonly onUnknown: (groups: readonly number[]) => void;
  /** It is over; with why this peer is not the one that was looked for, or does not want this member. */
  readonly onEnd: (refusal: RaftError | null) => void;
}

/** What takes messages; false when it has enough for now. */
interface Sink {
  readonly write: (bytes: Buffer) => boolean;
}

/**
 * One stream of messages to a peer, until it breaks. gRPC sees to who is there, and whether; where both sides can,
 * the messages go over a plain socket beside it.
 */
export class PeerStream {
  readonly #options: PeerStreamOptions;
  readonly #call: ClientDuplexStream<Buffer, Buffer>;
  #direct: DirectStream | null = null;
  /** Which of them takes the messages; null as long as that is not settled. */
  #sink: Sink | null = null;
  #blocked = false;
  #refusal: RaftError | null = null;
  #ended = false;

  constructor(options: PeerStreamOptions) {
    this.#options = options;
    const { client, path } = options;
    const call = client.makeBidiStreamRequest<Buffer, Buffer>(path, asIs, asIs);
    this.#call = call;
    const timer = setTimeout(() => call.cancel(), HANDSHAKE_MS).unref();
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

  /** Sends a message; to be called while it is writable. */
  write(bytes: Buffer): void {
    this.#blocked = this.#sink?.write(bytes) === false;
  }

  /** Sends what was written, then ends. */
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

  /** Ends at once. */
  destroy(): void {
    this.#call.cancel();
    this.#direct?.destroy();
  }

  /** Why a stream ended that one of the two does not want; null where it broke, as it may at any time. */
  #refusalIn(code: status, details: string): RaftError | null {
    if (code === status.FAILED_PRECONDITION) return new RaftError("wrong-cluster", details);
    const at = `the member at ${this.#options.address}`;
    if (code === status.UNAUTHENTICATED) {
      return new RaftError("bad-certificate", `${at} rejected this member: ${details}`);
    }
    // gRPC has a failed handshake among its reasons to be unavailable, and only in words.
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
      const agreement = this.#agree(bytes);
      this.#options.onAgreed(agreement);
      if (has(agreement, Feature.Direct)) this.#openDirect();
      else this.#use(this.#call);
    } catch (error) {
      this.#refusal = RaftError.is(error) ? error : new RaftError("invalid-config", String(error));
      this.#call.cancel();
    }
  }

  /** What a peer's hello allows. @throws RaftError where it is not the one that was looked for */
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

  /** Where it cannot be had, messages go over gRPC; where it breaks later, so does the whole. */
  #openDirect(): void {
    const { address, tls, maxMessageBytes, keepaliveMs } = this.#options;
    const timer = setTimeout(() => direct.destroy(), HANDSHAKE_MS).unref();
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
    // One that was ended still sends what was written.
    if (!this.#ended) this.#direct?.destroy();
    this.#options.onEnd(this.#refusal);
  }
}
