import type { Member } from "@flotilla/raft/node";
import { GrpcTransport, type GrpcTransportOptions } from "@flotilla/raft/node";
import { dialAddress } from "../api/urls.js";
import { attributesOf } from "../server/member-record.js";

/** Time spent dialling one of a member's URLs before trying the next. */
const TRY_MS = 3_000;

type Peer = Pick<Member, "id" | "address">;

/**
 * Cycles through a member's peer URLs until it connects, as etcd does. This supports members that
 * have several networks or move between them.
 */
export class PeerTransport extends GrpcTransport {
  readonly #members: () => readonly Member[];
  /** Rotation count per member. Modulo the number of URLs, it selects the one to dial. */
  readonly #turns: Map<number, number> = new Map();
  readonly #timer: NodeJS.Timeout;
  #peers: readonly Peer[] = [];

  /** `members` returns the current members, which have the URLs. */
  constructor(options: GrpcTransportOptions, members: () => readonly Member[]) {
    super(options);
    this.#members = members;
    this.#timer = setInterval(() => this.#tryNext(), TRY_MS);
    this.#timer.unref();
  }

  override setPeers(peers: readonly Peer[]): void {
    this.#peers = peers;
    super.setPeers(peers.map(({ id, address }) => ({ id, address: this.#place(id) ?? address })));
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await super[Symbol.asyncDispose]();
  }

  #tryNext(): void {
    const connected = new Set(this.connected);
    const lost = this.#peers.filter(({ id }) => !connected.has(id) && this.#urlsOf(id).length > 1);
    if (lost.length === 0) return;
    for (const { id } of lost) this.#turns.set(id, (this.#turns.get(id) ?? 0) + 1);
    this.setPeers(this.#peers);
  }

  /** Returns the address to dial, or undefined to use the member's first URL. */
  #place(id: number): string | undefined {
    const turn = this.#turns.get(id) ?? 0;
    const urls = this.#urlsOf(id);
    const url = urls[turn % urls.length];
    return turn === 0 || url === undefined ? undefined : dialAddress(url);
  }

  #urlsOf(id: number): readonly string[] {
    const member = this.#members().find((one) => one.id === id);
    return member === undefined ? [] : attributesOf(member).peerUrls;
  }
}
