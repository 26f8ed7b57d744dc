import type { Duplex } from "node:stream";
import {
  type ChannelOptions,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  status,
} from "@grpc/grpc-js";
import { type NodeId, RaftError } from "../../index.js";
import type { TransportHandlers } from "../types.js";
import type { ConnectionSource, ListenAddress } from "./connection-source.js";
import { DirectStream, takeConnection } from "./direct-stream.js";
import { RAFT_SERVICE, type TlsSource } from "./grpc-service.js";
import { agree, decodeHello, encodeHello, helloOf } from "./handshake.js";
import { ListeningSource } from "./listening-source.js";
import { refusal, SnapshotReceiver } from "./snapshot-receiver.js";
import { decodeFrame, type Envelope, encodeUnknownGroups } from "./wire.js";

export interface GrpcServerOptions {
  readonly clusterId: string;
  readonly id: NodeId;
  readonly listen: readonly ListenAddress[];
  /** If set, it is used instead of `listen`. */
  readonly source: ConnectionSource | undefined;
  readonly tls: TlsSource | undefined;
  readonly channel: ChannelOptions;
  readonly maxMessageBytes: number;
  readonly onRefused: (error: RaftError) => void;
  /** Returns a group's handlers, or null if the group is not open. */
  readonly handlersOf: (group: number) => TransportHandlers | null;
  /** True if at least one group is open. */
  readonly isOpen: () => boolean;
  readonly onReceived: (from: NodeId, envelopes: readonly Envelope[], bytes: number) => void;
  readonly onSnapshot: (from: NodeId, bytes: number, ms: number) => void;
}

type Call = ServerDuplexStream<Buffer, Buffer>;

/** One stream that a peer has opened. */
interface Stream {
  /** Returns false if the send buffer is full. */
  readonly write: (bytes: Buffer) => boolean;
  peer: { readonly id: NodeId } | null;
  /** The peer has not read our last answer yet. */
  blocked: boolean;
}

/** Accepts connections, performs the handshake and dispatches messages to their groups. */
export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #server: Server;
  readonly #snapshots: SnapshotReceiver;
  readonly #source: ConnectionSource;
  #bound: Promise<void> | null = null;

  constructor(options: GrpcServerOptions) {
    const { clusterId, id, handlersOf, onSnapshot: onReceived } = options;
    this.#options = options;
    this.#snapshots = new SnapshotReceiver({ clusterId, id, handlersOf, onReceived });
    this.#source = options.source ?? new ListeningSource(options.tls);
    this.#server = new Server(options.channel);
    this.#server.addService(RAFT_SERVICE, {
      control: (call: Call) => this.#serve(call),
      append: (call: Call) => this.#serve(call),
      snapshot: (call: Call) => this.#serveSnapshot(call),
    });
  }

  /** The bound addresses. Empty before `bind`. */
  get addresses(): readonly ListenAddress[] {
    return this.#source.addresses;
  }

  /** @throws RaftError `invalid-config` naming the address that cannot be bound */
  bind(): Promise<void> {
    this.#bound ??= this.#bind();
    return this.#bound;
  }

  async close(): Promise<void> {
    await this.#bound?.catch(() => {});
    await this.#source.close();
    this.#server.forceShutdown();
  }

  async #bind(): Promise<void> {
    const source = this.#source;
    if (source instanceof ListeningSource) {
      for (const address of this.#options.listen) await source.listen(address);
    }
    // The connection source has already handled TLS.
    const injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    source.open((connection) => {
      takeConnection(connection, {
        direct: () => this.#serveDirect(connection),
        grpc: () => injector.injectConnection(connection),
      });
    });
  }

  /** Serves a peer's direct connection. */
  #serveDirect(socket: Duplex): void {
    const stream: Stream = { write: (bytes) => direct.write(bytes), peer: null, blocked: false };
    const direct = new DirectStream({
      socket,
      maxMessageBytes: this.#options.maxMessageBytes,
      // A rejected peer learns the reason on the accompanying gRPC stream.
      onMessage: (bytes) => {
        if (stream.peer) this.#take(bytes, stream, stream.peer);
        else stream.peer = this.#greet(bytes, stream);
      },
      onDrain: () => {
        stream.blocked = false;
      },
      onClose: () => {},
    });
  }

  /** Serves a peer's gRPC message stream. */
  #serve(call: Call): void {
    const stream: Stream = { write: (bytes) => call.write(bytes), peer: null, blocked: false };
    call.on("error", () => {});
    call.on("end", () => call.end());
    call.on("drain", () => {
      stream.blocked = false;
    });
    call.on("data", (bytes: Buffer) => {
      try {
        if (stream.peer) this.#take(bytes, stream, stream.peer);
        else stream.peer = this.#greet(bytes, stream);
      } catch (error) {
        call.removeAllListeners("data").resume();
        this.#refuse(call, error);
      }
    });
  }

  #greet(bytes: Buffer, { write }: Stream): Stream["peer"] {
    const theirs = decodeHello(bytes);
    const { clusterId, id } = this.#options;
    // Send our identity even to a peer that is rejected, so both sides can report the mismatch.
    write(encodeHello(helloOf(clusterId, id, theirs.from)));
    agree(theirs, this.#options);
    if (!this.#options.isOpen()) throw refusal(status.UNAVAILABLE, "not started");
    return { id: theirs.from };
  }

  #take(bytes: Buffer, stream: Stream, peer: NonNullable<Stream["peer"]>): void {
    const { handlersOf, onReceived } = this.#options;
    // Copy once per batch, because gRPC's buffer may be a view of a larger chunk.
    const envelopes = decodeFrame(Uint8Array.from(bytes));
    for (const { clusterId, from, to } of envelopes) {
      if (clusterId === this.#options.clusterId && to === this.#options.id && from === peer.id)
        continue;
      throw new RaftError("wrong-cluster", "the message is for another cluster or member");
    }
    onReceived(peer.id, envelopes, bytes.length);
    const unknown: number[] = [];
    for (const { group, messages } of envelopes) {
      const handlers = handlersOf(group);
      if (handlers) handlers.receive(messages);
      else unknown.push(group);
    }
    if (unknown.length === 0 || stream.blocked) return;
    stream.blocked = !stream.write(encodeUnknownGroups(unknown));
  }

  #serveSnapshot(call: Call): void {
    call.on("error", () => {});
    this.#snapshots.serve(call).catch((error: unknown) => this.#refuse(call, error));
  }

  #refuse(call: Call, error: unknown): void {
    const refused = RaftError.is(error) && REFUSALS.has(error.code);
    if (refused) this.#options.onRefused(error);
    const code = RaftError.is(error)
      ? status.FAILED_PRECONDITION
      : (((error as { code?: number }).code as status | undefined) ?? status.INVALID_ARGUMENT);
    call.emit("error", { code, details: error instanceof Error ? error.message : String(error) });
  }
}

/** Error codes that mean the peer was rejected, as opposed to a failure to store a snapshot. */
const REFUSALS: ReadonlySet<string> = new Set(["wrong-cluster", "invalid-config"]);
