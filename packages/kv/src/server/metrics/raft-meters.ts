import type { MetricLabels, RaftCounter, RaftHistogram, RaftMetrics } from "@flotilla/raft/node";
import { publicId } from "../member-record.js";
import { doubling, Histogram } from "./histogram.js";

/** etcd's buckets. */
const FSYNC_SECONDS = doubling(0.001, 14);
const ROUND_TRIP_SECONDS = doubling(0.0001, 16);
/** Threshold for a slow apply, the same as etcd's default. */
const SLOW_APPLY_SECONDS = 0.1;

/** Collects Raft and transport measurements for etcd's metrics. */
export class RaftMeters implements RaftMetrics {
  readonly fsyncs: Histogram = new Histogram(FSYNC_SECONDS);
  /** Keyed by the peer's ID in hexadecimal, as in etcd. */
  readonly roundTrips: Map<string, Histogram> = new Map();
  /** Number of applies that exceeded `SLOW_APPLY_SECONDS`. */
  slowApplies = 0;
  /** Bytes that were written to the log. */
  loggedBytes = 0;
  readonly #counts = new Map<RaftCounter, Map<string, number>>();

  count(name: RaftCounter, by: number, { peer }: MetricLabels = {}): void {
    const counts = this.#counts.getOrInsertComputed(name, () => new Map());
    const id = nameOf(peer);
    counts.set(id, (counts.get(id) ?? 0) + by);
  }

  observe(name: RaftHistogram, value: number, { peer }: MetricLabels = {}): void {
    if (name === "wal_fsync_seconds") this.fsyncs.observe(value);
    else if (name === "wal_batch_bytes") this.loggedBytes += value;
    else if (name === "apply_seconds") this.slowApplies += value > SLOW_APPLY_SECONDS ? 1 : 0;
    else if (name === "peer_round_trip_seconds") {
      const id = nameOf(peer);
      const histogram = this.roundTrips.getOrInsertComputed(
        id,
        () => new Histogram(ROUND_TRIP_SECONDS),
      );
      histogram.observe(value);
    }
  }

  /** Returns the sum of the counters over all peers. */
  total(...names: readonly RaftCounter[]): number {
    return names
      .flatMap((name) => [...(this.#counts.get(name)?.values() ?? [])])
      .reduce((sum, count) => sum + count, 0);
  }

  /** Returns a counter's values by peer ID. */
  byPeer(name: RaftCounter): ReadonlyMap<string, number> {
    return this.#counts.get(name) ?? new Map();
  }
}

function nameOf(peer: number | undefined): string {
  return peer === undefined ? "" : publicId(peer).toString(16);
}
