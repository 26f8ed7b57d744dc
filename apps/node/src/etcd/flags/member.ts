import { ignored, yes } from "./spec.js";

const NO_BBOLT = "this store has no bbolt";
const OWN_LOG = "the log drops by itself what a snapshot holds";

/** etcd's flags of one member: names, addresses, limits. */
export const MEMBER_FLAGS = {
  name: yes("string", "default", "Human-readable name for this member."),
  "data-dir": yes("string", "NAME.etcd", "Path to the data directory."),
  "wal-dir": yes("string", "", "Where the log lies, if not in the data directory."),
  "snapshot-count": yes("int", "50000", "Log entries after which a snapshot is written."),
  "heartbeat-interval": yes("int", "100", "Milliseconds between two heartbeats."),
  "election-timeout": yes("int", "1000", "Milliseconds without a leader until an election."),
  "initial-election-tick-advance": ignored("bool", "a start waits for at most one election"),
  "listen-peer-urls": yes("string", "http://localhost:2380", "Where to listen for members."),
  "listen-client-urls": yes("string", "http://localhost:2379", "Where to listen for clients."),
  "listen-client-http-urls": yes(
    "string",
    "",
    "More URLs to listen on for clients. Each of all answers gRPC and HTTP.",
  ),
  "max-snapshots": ignored("int", OWN_LOG),
  "max-wals": ignored("int", OWN_LOG),
  "quota-backend-bytes": yes(
    "signed",
    "0",
    "Bytes kept before writes are refused (0: 2 GiB, below: no bound).",
  ),
  "memory-bytes": yes(
    "int",
    "0",
    "Bytes of keys and values kept in memory, the rest on disk (0: 1 GiB) (not etcd's).",
  ),
  "backend-batch-interval": ignored("duration", NO_BBOLT),
  "backend-batch-limit": ignored("int", NO_BBOLT),
  "backend-bbolt-freelist-type": ignored("string", NO_BBOLT),
  "max-txn-ops": yes("int", "128", "Operations in one transaction."),
  "max-request-bytes": yes("int", "1572864", "Bytes of one request."),
  "max-concurrent-streams": yes("int", "math.MaxUint32", "Calls open at a time of one connection."),
  "grpc-keepalive-min-time": yes("duration", "5s", "Between two pings of a client, at least."),
  "grpc-keepalive-interval": yes("duration", "2h", "Between two pings of the server to a client."),
  "grpc-keepalive-timeout": yes(
    "duration",
    "20s",
    "A client whose answer to a ping takes longer is cut off.",
  ),
  "socket-reuse-port": ignored("bool", "Node 20 cannot set SO_REUSEPORT", ["false"]),
  "socket-reuse-address": ignored("bool", "always so"),
  "enable-grpc-gateway": ignored("bool", "the JSON gateway is always there", ["true"]),
  "raft-read-timeout": ignored("duration", "members ping each other"),
  "raft-write-timeout": ignored("duration", "members ping each other"),
  "memory-mlock": ignored("bool", "Node cannot lock memory; use a cgroup's memory.swap.max=0", [
    "false",
  ]),
  "api-version": yes(
    "string",
    "3.5.21",
    "Release of etcd that clients are told this is (not etcd's).",
  ),
} as const;
