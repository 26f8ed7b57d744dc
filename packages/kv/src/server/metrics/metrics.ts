import type { RaftCounter } from "@flotilla/raft/node";
import type { Backend } from "../backend.js";
import { publicId } from "../member-record.js";
import { counter, exposition, type Family, gauge, histogram, one, type Sample } from "./format.js";
import { processMetrics } from "./process.js";
import type { RaftMeters } from "./raft-meters.js";
import { rpcMetrics } from "./rpc.js";
import type { RpcCounts } from "./rpc-counts.js";

/** What is measured beside the store itself. */
export interface Meters {
  readonly rpc: RpcCounts;
  readonly raft: RaftMeters;
  /** The members to which there is a connection, as consensus numbers them. */
  readonly connected: () => readonly number[];
}

/** A member's metrics under etcd's names, as far as there is what they count. */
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
    gauge("etcd_server_version", "Version that clients are told.", [
      [{ server_version: version }, 1],
    ]),
    gauge("etcd_cluster_version", "Version of the cluster.", [[{ cluster_version: cluster }, 1]]),
    gauge("etcd_server_id", "The member's ID.", [
      [{ server_id: backend.memberId.toString(16) }, 1],
    ]),
    gauge("etcd_server_has_leader", "1 while a leader is known.", one(leader === 0 ? 0 : 1)),
    gauge("etcd_server_is_leader", "1 on the leader.", one(log.isLeader ? 1 : 0)),
    gauge("etcd_server_is_learner", "1 on a member without a vote.", one(learner ? 1 : 0)),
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
    gauge("etcd_server_quota_backend_bytes", "Bytes that may be kept.", one(limits.quotaBytes)),
    gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes set aside for versions.", one(store.dbSize)),
    gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Bytes kept and in use.",
      one(store.dbSizeInUse),
    ),
    counter("etcd_mvcc_range_total", "Ranges answered.", one(ranges)),
    counter("etcd_mvcc_put_total", "Puts applied.", one(puts)),
    counter("etcd_mvcc_delete_total", "Deletions applied.", one(deletes)),
    counter("etcd_mvcc_txn_total", "Transactions of more than one operation.", one(txns)),
    counter("etcd_debugging_lease_granted_total", "Leases granted.", one(leasesGranted)),
    counter("etcd_debugging_lease_revoked_total", "Leases revoked.", one(leasesRevoked)),
    counter(
      "etcd_debugging_lease_renewed_total",
      "Keep-alives of leases, which the leader sees.",
      one(lessor.renewals),
    ),
    counter(
      "etcd_debugging_server_lease_expired_total",
      "Leases ended for their time had run out, by this member.",
      one(lessor.expirations),
    ),
    counter("etcd_server_health_success", "Checks of /health passed.", one(health.passed)),
    counter("etcd_server_health_failures", "Checks of /health failed.", one(health.failed)),
    gauge("etcd_debugging_mvcc_keys_total", "Keys that live.", one(keys)),
    gauge("etcd_debugging_mvcc_watcher_total", "Watchers.", one(watchers)),
    gauge("etcd_debugging_mvcc_slow_watcher_total", "Watchers that are behind.", one(unsynced)),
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

/** As etcd: of each other member a line. */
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
      "The other members.",
      byPeer(() => 1),
    ),
    gauge(
      "etcd_network_active_peers",
      "1 for a member to which there is a connection.",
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
    gauge("etcd_server_proposals_pending", "Proposals that wait to be committed.", one(pending)),
    total(
      "etcd_server_proposals_failed_total",
      "Proposals that were not, or perhaps not, committed.",
      "proposals_dropped",
      "proposals_uncertain",
    ),
    total("etcd_server_leader_changes_seen_total", "Changes of the leader.", "leader_changes"),
    counter(
      "etcd_server_slow_apply_total",
      "Times that committed changes took more than 100 ms to apply.",
      one(raft.slowApplies),
    ),
    total("etcd_server_slow_read_indexes_total", "Reads that were asked for again.", "reads_slow"),
    total(
      "etcd_server_read_indexes_failed_total",
      "Reads that no quorum answered.",
      "reads_failed",
    ),
    total(
      "etcd_server_heartbeat_send_failures_total",
      "Heartbeats that could not be sent.",
      "heartbeats_failed",
    ),
    counter(
      "etcd_network_peer_sent_bytes_total",
      "Bytes to other members.",
      byPeer("To", raft.byPeer("peer_sent_bytes")),
    ),
    counter(
      "etcd_network_peer_received_bytes_total",
      "Bytes from other members.",
      byPeer("From", raft.byPeer("peer_received_bytes")),
    ),
    counter(
      "etcd_network_peer_sent_failures_total",
      "Messages to other members that were not sent.",
      byPeer("To", raft.byPeer("messages_dropped")),
    ),
    histogram("etcd_disk_wal_fsync_duration_seconds", "Syncs of the log to disk.", [
      [{}, raft.fsyncs],
    ]),
    gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the log.", one(raft.loggedBytes)),
    // Changes are durable with the log: there is no other commit.
    histogram("etcd_disk_backend_commit_duration_seconds", "Syncs that made changes durable.", [
      [{}, raft.fsyncs],
    ]),
    histogram(
      "etcd_network_peer_round_trip_time_seconds",
      "From a heartbeat to its answer.",
      Array.from(raft.roundTrips, ([To, times]) => [{ To }, times] as const),
    ),
  ];
}
