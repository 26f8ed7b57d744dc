import type { NodeId } from "../../index.js";

/** Counter names. Where `type` or `peer` is mentioned, the counter has that label. */
export type RaftCounter =
  /** Proposals of this member that were committed and applied here. */
  | "proposals_committed"
  /** Proposals of this member that ended as `proposal-dropped`. */
  | "proposals_dropped"
  /** Proposals of this member that ended in any other error: they may have taken effect. */
  | "proposals_uncertain"
  /** Leader changes seen by this member. */
  | "leader_changes"
  /** Reads that ended as `read-unavailable`. */
  | "reads_failed"
  /** Read rounds that were retried after a timeout. */
  | "reads_slow"
  /** Entries applied. */
  | "entries_applied"
  /** Local snapshots that failed. */
  | "snapshots_failed"
  /** Snapshot transfers to `peer` that failed. */
  | "snapshot_sends_failed"
  /** Messages of `type` handed to the network for `peer`. */
  | "messages_sent"
  /** Messages of `type` for `peer` that were dropped: it cannot be reached or is too slow. */
  | "messages_dropped"
  /** Messages of `type` from `peer`. */
  | "messages_received"
  /** Messages from `peer` that the core rejected as invalid or from a non-member. */
  | "messages_refused"
  /** Bytes of messages to `peer`, excluding snapshots. */
  | "peer_sent_bytes"
  /** Bytes of messages from `peer`, excluding snapshots. */
  | "peer_received_bytes"
  /** Heartbeats for `peer` among the dropped messages. */
  | "heartbeats_failed"
  /** Bytes of snapshots to `peer`, including retransmissions. */
  | "snapshot_sent_bytes"
  /** Bytes of snapshots from `peer`. */
  | "snapshot_received_bytes";

/** Histogram names. The suffix gives the unit: seconds, bytes or entries. */
export type RaftHistogram =
  /** One fdatasync of the log. */
  | "wal_fsync_seconds"
  /** Bytes that one fdatasync made durable. */
  | "wal_batch_bytes"
  /** From handing entries to the log until they are durable: waiting, write and fdatasync. */
  | "log_append_seconds"
  /** Entries in one record for the log. */
  | "log_append_entries"
  /** One `apply` of the state machine. */
  | "apply_seconds"
  /** Entries in one `apply`. */
  | "apply_entries"
  /** From the call of `snapshot()` until its file and its mark in the log are durable. */
  | "snapshot_save_seconds"
  /** Sending a snapshot to `peer`, until it completes. */
  | "snapshot_send_seconds"
  /** Receiving a snapshot from `peer`. */
  | "snapshot_receive_seconds"
  /** From a heartbeat of this leader to `peer`'s answer. */
  | "peer_round_trip_seconds"
  /** How late a tick fired, which measures event loop delay. */
  | "tick_late_seconds";

/** The labels of a measurement. */
export interface MetricLabels {
  readonly peer?: NodeId;
  /** The message's name in `MessageType`. */
  readonly type?: string;
}

/**
 * Receives the metrics of a member and its transport. Pass the same object to both. Its methods run
 * on hot paths, so they must be fast and must not throw.
 *
 * Gauges, such as leadership, pending proposals and indexes, are in `RaftGroup.status()`.
 *
 * @example
 * ```ts
 * const fsyncs = new Histogram({ name: "etcd_disk_wal_fsync_duration_seconds", help: "…" });
 * const metrics: RaftMetrics = {
 *   count: () => {},
 *   observe: (name, value) => {
 *     if (name === "wal_fsync_seconds") fsyncs.observe(value);
 *   },
 * };
 * ```
 */
export interface RaftMetrics {
  count(name: RaftCounter, by: number, labels?: MetricLabels): void;
  observe(name: RaftHistogram, value: number, labels?: MetricLabels): void;
}
