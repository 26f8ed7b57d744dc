import type { RaftCounter } from "@flotilla/raft/node";
import type { Backend } from "../backend.js";
import { publicId } from "../member-record.js";
import { counter, exposition, type Family, gauge, histogram, one, type Sample } from "./format.js";
import { processMetrics } from "./process.js";
import type { RaftMeters } from "./raft-meters.js";
import { rpcMetrics } from "./rpc.js";
import type { RpcCounts } from "./rpc-counts.js";

/** Metric sources other than the store. */
export interface Meters {
  readonly rpc: RpcCounts;
  readonly raft: RaftMeters;
  /** Returns the Raft IDs of the connected peers. */
  readonly connected: () => readonly number[];
}

/** Renders a member's metrics, using those of etcd's metric names that apply to this store. */
export async function metricsText(
  backend: Backend,
  { rpc, raft, connected }: Meters,
  version: string,
): Promise<string> {
  const { store, log, hub, limits, lessor, learner, health } = backend;
  const { leader, commit, applied, pendingProposals = 0 } = log.status();
  const { ranges, puts, deletes, txns, keys, leasesGranted, leasesRevoked } = store.stats;
  const { watchers, unsynced } = hub.size;
  const cluster = version.split(".").slice(0, 2).join(".");
  const families = [
    gauge("etcd_server_version", "etcd version reported to clients.", [
      [{ server_version: version }, 1],
    ]),
    gauge("etcd_cluster_version", "Version of the cluster.", [[{ cluster_version: cluster }, 1]]),
    gauge("etcd_server_id", "The member's ID.", [
      [{ server_id: backend.memberId.toString(16) }, 1],
    ]),
    gauge(
      "etcd_server_has_leader",
      "1 if a leader is known, otherwise 0.",
      one(leader === 0 ? 0 : 1),
    ),
    gauge(
      "etcd_server_is_leader",
      "1 if this member is the leader, otherwise 0.",
      one(log.isLeader ? 1 : 0),
    ),
    gauge(
      "etcd_server_is_learner",
      "1 if this member is a learner, otherwise 0.",
      one(learner ? 1 : 0),
    ),
    gauge(
      "etcd_server_proposals_committed_total",
      "Index of the newest committed entry.",
      one(commit),
    ),
    gauge(
      "etcd_server_proposals_applied_total",
      "Index of the newest applied entry.",
      one(applied),
    ),
    gauge("etcd_server_quota_backend_bytes", "Storage quota in bytes.", one(limits.quotaBytes)),
    gauge(
      "etcd_mvcc_db_total_size_in_bytes",
      "Bytes allocated for key versions.",
      one(store.dbSize),
    ),
    gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Bytes of storage in use.",
      one(store.dbSizeInUse),
    ),
    counter("etcd_mvcc_range_total", "Range requests served.", one(ranges)),
    counter("etcd_mvcc_put_total", "Puts applied.", one(puts)),
    counter("etcd_mvcc_delete_total", "Deletions applied.", one(deletes)),
    counter("etcd_mvcc_txn_total", "Transactions of more than one operation.", one(txns)),
    counter("etcd_debugging_lease_granted_total", "Leases granted.", one(leasesGranted)),
    counter("etcd_debugging_lease_revoked_total", "Leases revoked.", one(leasesRevoked)),
    counter(
      "etcd_debugging_lease_renewed_total",
      "Lease renewals handled as the leader.",
      one(lessor.renewals),
    ),
    counter(
      "etcd_debugging_server_lease_expired_total",
      "Expired leases revoked by this member.",
      one(lessor.expirations),
    ),
    counter("etcd_server_health_success", "Successful /health checks.", one(health.passed)),
    counter("etcd_server_health_failures", "Failed /health checks.", one(health.failed)),
    gauge("etcd_debugging_mvcc_keys_total", "Number of keys.", one(keys)),
    gauge("etcd_debugging_mvcc_watcher_total", "Watchers.", one(watchers)),
    gauge("etcd_debugging_mvcc_slow_watcher_total", "Number of slow watchers.", one(unsynced)),
    gauge("etcd_debugging_mvcc_current_revision", "Revision of the store.", one(store.revision)),
    gauge(
      "etcd_debugging_mvcc_compact_revision",
      "Compacted revision.",
      one(store.compactRevision),
    ),
    ...peers(backend, connected()),
    ...consensus(raft, pendingProposals),
    ...rpcMetrics(rpc),
    ...processMetrics(),
  ];
  return await exposition(families);
}

/** As in etcd, there is one sample per peer. */
function peers({ log, memberId }: Backend, connected: readonly number[]): Family[] {
  const others = log.members().filter(({ id }) => publicId(id) !== memberId);
  const byPeer = (value: (id: number) => number): Sample[] =>
    others.map(({ id }): Sample => {
      const [Local, Remote] = [memberId.toString(16), publicId(id).toString(16)];
      return [{ Local, Remote }, value(id)];
    });
  return [
    gauge(
      "etcd_network_known_peers",
      "Known peers.",
      byPeer(() => 1),
    ),
    gauge(
      "etcd_network_active_peers",
      "1 for each connected peer.",
      byPeer((id) => (connected.includes(id) ? 1 : 0)),
    ),
  ];
}

function consensus(raft: RaftMeters, pending: number): Family[] {
  const total = (name: string, help: string, ...counters: RaftCounter[]): Family =>
    counter(name, help, one(raft.total(...counters)));
  const byPeer = (label: string, counts: ReadonlyMap<string, number>): Sample[] =>
    Array.from(counts, ([peer, count]): Sample => [{ [label]: peer }, count]);
  return [
    gauge("etcd_server_proposals_pending", "Proposals waiting to be committed.", one(pending)),
    total(
      "etcd_server_proposals_failed_total",
      "Proposals that failed or whose outcome is unknown.",
      "proposals_dropped",
      "proposals_uncertain",
    ),
    total("etcd_server_leader_changes_seen_total", "Leader changes seen.", "leader_changes"),
    counter(
      "etcd_server_slow_apply_total",
      "Times that committed changes took more than 100 ms to apply.",
      one(raft.slowApplies),
    ),
    total(
      "etcd_server_slow_read_indexes_total",
      "Read index requests that were retried.",
      "reads_slow",
    ),
    total(
      "etcd_server_read_indexes_failed_total",
      "Read index requests that no quorum confirmed.",
      "reads_failed",
    ),
    total(
      "etcd_server_heartbeat_send_failures_total",
      "Heartbeats that could not be sent.",
      "heartbeats_failed",
    ),
    counter(
      "etcd_network_peer_sent_bytes_total",
      "Bytes sent to peers.",
      byPeer("To", raft.byPeer("peer_sent_bytes")),
    ),
    counter(
      "etcd_network_peer_received_bytes_total",
      "Bytes received from peers.",
      byPeer("From", raft.byPeer("peer_received_bytes")),
    ),
    counter(
      "etcd_network_peer_sent_failures_total",
      "Messages to peers that could not be sent.",
      byPeer("To", raft.byPeer("messages_dropped")),
    ),
    histogram("etcd_disk_wal_fsync_duration_seconds", "Duration of log syncs in seconds.", [
      [{}, raft.fsyncs],
    ]),
    gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the log.", one(raft.loggedBytes)),
    // The log sync is the only commit, so this repeats the fsync histogram.
    histogram(
      "etcd_disk_backend_commit_duration_seconds",
      "Duration of the syncs that commit changes, in seconds.",
      [[{}, raft.fsyncs]],
    ),
    histogram(
      "etcd_network_peer_round_trip_time_seconds",
      "Heartbeat round-trip time in seconds.",
      Array.from(raft.roundTrips, ([To, times]) => [{ To }, times] as const),
    ),
  ];
}
