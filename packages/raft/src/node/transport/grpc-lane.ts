import { type ChannelOptions, type Client, connectivityState } from "@grpc/grpc-js";
import { type Message, RaftError } from "../../index.js";
import { peerClient, type TlsOptions, type TlsSource } from "./grpc-service.js";
import type { Agreement } from "./handshake.js";
import { type PeerAddress, PeerStream } from "./peer-stream.js";
import { type Envelope, encodeFrame, wireSize } from "./wire.js";

/** Maximum bytes of messages per envelope, unless a single message is larger. */
const ENVELOPE_BYTES = 1024 * 1024;
/** Reconnect delay. Together with the gRPC channel's own backoff, it stays below 0.5 s. */
const BACKOFF_MS = 100;
/** A rejection means misconfiguration, which a quick retry will not fix. */
const REFUSED_BACKOFF_MS = 2_000;
/**
 * A client that has had no connection for this long is replaced. gRPC sets no limit on connecting, and
 * the kernel doubles the pause between unanswered SYNs up to a minute.
 */
const DIAL_MS = 4_000;

/** Options shared by all lanes to a peer. */
export interface LaneOptions extends PeerAddress {
  readonly channel: ChannelOptions;
  readonly tls: TlsSource | undefined;
  readonly onRefused: (error: RaftError) => void;
  /** Called when the stream breaks. The most recent messages may be lost. */
  readonly onBroken: () => void;
  /** Called for each message that is dropped without being sent. */
  readonly onDropped: (message: Addressed) => void;
  /** Called with groups that the peer does not know. Their messages were lost. */
  readonly onUnknown: (groups: readonly number[]) => void;
  /** Called with the number of bytes sent. */
  readonly onSent: (bytes: number) => void;
}

/** A message and the group that it belongs to. */
export interface Addressed {
  readonly group: number;
  readonly message: Message;
}

/** Bounds of one lane's queue. */
export interface LaneBounds {
  readonly messages: number;
  readonly bytes: number;
}

/**
 * One stream to one peer, on its own connection, reopened whenever it breaks. Messages sent in one
 * event loop turn share an envelope. While disconnected, messages are queued for the next attempt
 * and dropped if it fails. A full queue drops new messages.
 */
export class GrpcLane {
  readonly #path: string;
  readonly #options: LaneOptions;
  readonly #bounds: LaneBounds;
  #client: Client;
  /** The TLS credentials of the current client. */
  #tls: TlsOptions | undefined;
  #stream: PeerStream | null = null;
  /** The negotiated protocol. Null until the handshake completes. */
  #agreement: Agreement | null = null;
  /** Callers waiting for the handshake. They receive null if the attempt fails. */
  #handshakeWaiters: ((agreement: Agreement | null) => void)[] = [];
  #queue: Addressed[] = [];
  #bytes = 0;
  #flushing = false;
  #backoff = BACKOFF_MS;
  /** Failed connection attempts since the last successful handshake. */
  #failures = 0;
  /** When the client was created or last had a stream, by `performance.now()`. */
  #dialedAt = performance.now();
  #timer: NodeJS.Timeout | null = null;
  #closed = false;

  constructor(path: string, options: LaneOptions, bounds: LaneBounds) {
    this.#path = path;
    this.#options = options;
    this.#bounds = bounds;
    this.#tls = options.tls?.(options.address);
    this.#client = this.#connect(this.#tls);
    this.#open();
  }

  /** True while connected, after the handshake. */
  get isConnected(): boolean {
    return this.#agreement !== null;
  }

  /** The TLS credentials for a new connection. The lane's own may be older than the files. */
  get tls(): TlsOptions | undefined {
    return this.#tls && (this.#options.tls?.(this.#options.address, this.#failures) ?? this.#tls);
  }

  /** Resolves with the negotiated protocol. Rejects if the current connection attempt fails. */
  async agreed(): Promise<Agreement> {
    if (this.#agreement) return this.#agreement;
    if (this.#closed) throw new RaftError("stopped", "the connection is closed");
    const agreement = await new Promise<Agreement | null>((resolve) =>
      this.#handshakeWaiters.push(resolve),
    );
    if (agreement) return agreement;
    throw new RaftError("unavailable", `member ${this.#options.peer} cannot be reached`);
  }

  /** Queues a message for this turn's envelope. */
  send(addressed: Addressed): void {
    const size = wireSize(addressed.message);
    const { messages, bytes } = this.#bounds;
    const full = this.#queue.length >= messages || this.#bytes + size > bytes;
    if (full && this.#queue.length > 0) {
      this.#options.onDropped(addressed);
      return;
    }
    this.#queue.push(addressed);
    this.#bytes += size;
    if (this.#flushing) return;
    this.#flushing = true;
    queueMicrotask(() => {
      this.#flushing = false;
      this.#flush();
    });
  }

  /** Flushes the queue and closes, so that a removed member still learns of its removal. */
  close(): void {
    if (this.#closed) return;
    this.#flush();
    this.#closed = true;
    this.#notifyHandshakeWaiters();
    if (this.#timer) clearTimeout(this.#timer);
    if (this.#stream) this.#stream.end();
    else this.#client.close();
  }

  /** Closes immediately, without flushing. */
  destroy(): void {
    this.#closed = true;
    this.#notifyHandshakeWaiters();
    if (this.#timer) clearTimeout(this.#timer);
    this.#stream?.destroy();
    this.#client.close();
  }

  #connect(tls: TlsOptions | undefined): Client {
    const { address, channel } = this.#options;
    return peerClient(address, tls, channel);
  }

  /** Replaces the client if it cannot connect, or if the certificates were renewed. No stream is open. */
  #renew(): void {
    const tls = this.#options.tls?.(this.#options.address, this.#failures);
    const isStuck =
      performance.now() - this.#dialedAt > Math.max(DIAL_MS, 2 * this.#options.keepaliveMs) &&
      this.#client.getChannel().getConnectivityState(false) !== connectivityState.READY;
    if (tls === this.#tls && !isStuck) return;
    let client: Client;
    try {
      client = this.#connect(tls);
    } catch {
      // The certificate and key may not match in the middle of a renewal. The next attempt retries.
      return;
    }
    this.#client.close();
    this.#client = client;
    this.#tls = tls;
    this.#dialedAt = performance.now();
  }

  #open(): void {
    this.#renew();
    this.#stream = new PeerStream({
      ...this.#options,
      client: this.#client,
      path: this.#path,
      tls: this.#tls,
      onAgreed: (agreement) => {
        this.#agreement = agreement;
        this.#notifyHandshakeWaiters();
      },
      onWritable: () => this.#flush(),
      onEnd: (refusal) => this.#broken(refusal),
    });
  }

  #notifyHandshakeWaiters(): void {
    for (const notify of this.#handshakeWaiters.splice(0)) notify(this.#agreement);
  }

  /** Handles the end of the stream. Reconnects with jitter, so that members do not dial in step. */
  #broken(refusal: RaftError | null): void {
    const wasReady = this.#agreement !== null;
    this.#stream = null;
    this.#agreement = null;
    this.#failures = wasReady ? 0 : this.#failures + 1;
    if (wasReady) this.#dialedAt = performance.now();
    this.#notifyHandshakeWaiters();
    if (this.#closed) {
      this.#client.close();
      return;
    }
    if (wasReady) this.#options.onBroken();
    for (const addressed of this.#queue) this.#options.onDropped(addressed);
    this.#queue = [];
    this.#bytes = 0;
    if (refusal !== null) {
      this.#options.onRefused(refusal);
      this.#backoff = REFUSED_BACKOFF_MS;
    }
    const wait = this.#backoff * (0.75 + Math.random() / 4);
    this.#backoff = BACKOFF_MS;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      if (!this.#closed) this.#open();
    }, wait);
    this.#timer.unref();
  }

  #flush(): void {
    const { clusterId, id: from, peer: to, onSent } = this.#options;
    let start = 0;
    while (start < this.#queue.length && this.#agreement && this.#stream?.isWritable) {
      let end = start;
      let size = 0;
      do {
        size += wireSize(this.#queue[end]!.message);
        end++;
      } while (
        end < this.#queue.length &&
        size + wireSize(this.#queue[end]!.message) <= ENVELOPE_BYTES
      );
      const groups = byGroup(this.#queue.slice(start, end));
      const envelopes = Array.from(groups, ([group, messages]): Envelope => {
        return { clusterId, group, from, to, messages };
      });
      const bytes = encodeFrame(envelopes, this.#agreement);
      this.#stream.write(bytes);
      onSent(bytes.length);
      this.#bytes -= size;
      start = end;
    }
    if (start > 0) this.#queue = this.#queue.slice(start);
  }
}

/** Splits messages by group, preserving their order. */
function byGroup(queue: readonly Addressed[]): Map<number, Message[]> {
  const groups = new Map<number, Message[]>();
  for (const { group, message } of queue) {
    const messages = groups.get(group);
    if (messages) messages.push(message);
    else groups.set(group, [message]);
  }
  return groups;
}
