import type { PeerTraffic } from "@flotilla/network/internal";

/** A peer is probed every 5 s, and WireGuard itself answers within 10 s. */
const SILENCE_MS = 20_000;
/** WireGuard repeats the handshake of a session in use within this time. */
const SESSION_MS = 150_000;

/** Follows WireGuard's counters, to tell which peers answer. */
export class Answers {
  /** By public key. `atMs` is when the count last grew, by the monotonic clock. */
  #received = new Map<string, { readonly bytes: number; readonly atMs: number }>();

  /** Takes the present counters, and returns the public keys of the peers that answer. */
  update(
    traffic: ReadonlyMap<string, PeerTraffic>,
    now: { readonly monotonicMs: number; readonly epochMs: number },
  ): Set<string> {
    const before = this.#received;
    this.#received = new Map();
    const answering = new Set<string>();
    for (const [key, { receivedBytes: bytes, handshakeAt }] of traffic) {
      const known = before.get(key);
      // A new process has no count to compare with, and must not change the paths that work.
      const hasNews =
        known === undefined ? now.epochMs - handshakeAt < SESSION_MS : bytes !== known.bytes;
      const atMs = hasNews && bytes > 0 ? now.monotonicMs : (known?.atMs ?? -Infinity);
      this.#received.set(key, { bytes, atMs });
      if (now.monotonicMs - atMs < SILENCE_MS) answering.add(key);
    }
    return answering;
  }
}
