import type { Client } from "@grpc/grpc-js";
import { MessageType } from "../../index.js";
import { type Addressed, GrpcLane, type LaneBounds, type LaneOptions } from "./grpc-lane.js";
import { METHODS, peerClient } from "./grpc-service.js";
import { sendSnapshot } from "./snapshot-sender.js";

/** Votes, heartbeats and reads are small, and become useless if delayed. */
const CONTROL_BOUNDS: LaneBounds = { messages: 4_096, bytes: 4 * 1024 * 1024 };
/** The core has at most 256 appends in flight to a member. */
const APPEND_BOUNDS: LaneBounds = { messages: 4_096, bytes: 64 * 1024 * 1024 };
/** Maximum concurrent snapshot transfers to one peer, across groups. */
const MAX_SNAPSHOTS = 2;

/** The result of sending a group's snapshot. */
export interface SnapshotOutcome {
  readonly group: number;
  readonly ok: boolean;
  /** Bytes sent, including retransmissions. */
  readonly bytes: number;
  readonly ms: number;
}

export interface PeerOptions extends LaneOptions {
  readonly openSnapshot: (group: number, index: number, from: number) => AsyncIterable<Uint8Array>;
  readonly onSnapshot: (outcome: SnapshotOutcome) => void;
}

/** The outgoing connections to one peer, shared by all groups. */
export class GrpcPeer {
  readonly address: string;
  readonly #options: PeerOptions;
  readonly #control: GrpcLane;
  readonly #append: GrpcLane;
  /** A dedicated connection for snapshots, open only during transfers. */
  #snapshots: Client | null = null;
  readonly #sending: Map<number, AbortController> = new Map();

  constructor(options: PeerOptions) {
    this.address = options.address;
    this.#options = options;
    this.#control = new GrpcLane(METHODS.control, options, CONTROL_BOUNDS);
    this.#append = new GrpcLane(METHODS.append, options, APPEND_BOUNDS);
  }

  get isConnected(): boolean {
    return this.#control.isConnected;
  }

  send(addressed: Addressed): void {
    const { type } = addressed.message;
    if (type === MessageType.Snap) this.#sendSnapshot(addressed);
    else if (APPENDS.has(type)) this.#append.send(addressed);
    else this.#control.send(addressed);
  }

  /** Aborts a group's snapshot transfer. */
  leave(group: number): void {
    this.#sending.get(group)?.abort();
  }

  /** Flushes the queues, then closes. */
  close(): void {
    this.#abortSnapshots();
    this.#control.close();
    this.#append.close();
  }

  /** Closes immediately, without flushing. */
  destroy(): void {
    this.#abortSnapshots();
    this.#control.destroy();
    this.#append.destroy();
  }

  #abortSnapshots(): void {
    for (const controller of this.#sending.values()) controller.abort();
  }

  /** Allows one transfer per group. The core sends another only after the outcome is reported. */
  #sendSnapshot({ group, message }: Addressed): void {
    const { onSnapshot } = this.#options;
    if (this.#sending.has(group) || this.#sending.size >= MAX_SNAPSHOTS) {
      setImmediate(onSnapshot, { group, ok: false, bytes: 0, ms: 0 });
      return;
    }
    const begun = performance.now();
    const end = (bytes: number, ok: boolean): void => {
      this.#sending.delete(group);
      if (this.#sending.size === 0) {
        this.#snapshots?.close();
        this.#snapshots = null;
      }
      onSnapshot({ group, ok, bytes, ms: performance.now() - begun });
    };
    const controller = new AbortController();
    this.#sending.set(group, controller);
    let bytes = 0;
    this.#transfer({ group, message }, controller.signal, (count) => {
      bytes += count;
    }).then(
      () => end(bytes, true),
      () => end(bytes, false),
    );
  }

  async #transfer(
    { group, message }: Addressed,
    signal: AbortSignal,
    onSent: (bytes: number) => void,
  ): Promise<void> {
    const { clusterId, id, peer, address, channel, openSnapshot } = this.#options;
    const { index } = message.snapshot!.metadata;
    const agreement = await this.#control.agreed();
    signal.throwIfAborted();
    this.#snapshots ??= peerClient(address, this.#control.tls, channel);
    await sendSnapshot({
      client: this.#snapshots,
      clusterId,
      id,
      peer,
      agreement,
      group,
      message,
      open: (from) => openSnapshot(group, index, from),
      signal,
      onSent,
    });
  }
}

const APPENDS: ReadonlySet<MessageType> = new Set([
  MessageType.App,
  MessageType.AppResp,
  MessageType.Prop,
]);
