import { ignored, yes } from "./spec.js";

const NO_BBOLT = "this store does not use bbolt";
const OWN_LOG = "log segments covered by a snapshot are removed automatically";

/** etcd's flags of one member: names, addresses, limits. */
export const MEMBER_FLAGS = {
  name: yes("string", "default", "Human-readable name for this member."),
  "data-dir": yes("string", "NAME.etcd", "Path to the data directory."),
  "wal-dir": yes("string", "", "Path to a separate directory for the write-ahead log."),
  "snapshot-count": yes("int", "50000", "Number of log entries that triggers a snapshot."),
  "heartbeat-interval": yes("int", "100", "Heartbeat interval in milliseconds."),
  "election-timeout": yes("int", "1000", "Election timeout in milliseconds."),
  "initial-election-tick-advance": ignored(
    "bool",
    "a starting member waits for at most one election",
  ),
  "listen-peer-urls": yes(
    "string",
    "http://localhost:2380",
    "Comma-separated URLs to listen on for peer traffic.",
  ),
  "listen-client-urls": yes(
    "string",
    "http://localhost:2379",
    "Comma-separated URLs to listen on for client traffic.",
  ),
  "listen-client-http-urls": yes(
    "string",
    "",
    "Additional client URLs to listen on. Every client URL serves both gRPC and HTTP.",
  ),
  "max-snapshots": ignored("int", OWN_LOG),
  "max-wals": ignored("int", OWN_LOG),
  "quota-backend-bytes": yes(
    "signed",
    "0",
    "Store size in bytes above which writes are rejected (0: 2 GiB; negative: unlimited).",
  ),
  "memory-bytes": yes(
    "int",
    "0",
    "Bytes of keys and values to keep in memory; the rest is read from disk (0: 1 GiB) (Flotilla only).",
  ),
  "backend-batch-interval": ignored("duration", NO_BBOLT),
  "backend-batch-limit": ignored("int", NO_BBOLT),
  "backend-bbolt-freelist-type": ignored("string", NO_BBOLT),
  "max-txn-ops": yes("int", "128", "Maximum number of operations in a transaction."),
  "max-request-bytes": yes("int", "1572864", "Maximum request size in bytes."),
  "max-concurrent-streams": yes(
    "int",
    "math.MaxUint32",
    "Maximum number of concurrent streams per client connection.",
  ),
  "grpc-keepalive-min-time": yes(
    "duration",
    "5s",
    "Minimum interval that a client must leave between pings.",
  ),
  "grpc-keepalive-interval": yes(
    "duration",
    "2h",
    "Interval between the server's pings to a client.",
  ),
  "grpc-keepalive-timeout": yes(
    "duration",
    "20s",
    "Time to wait for a ping response before closing the connection.",
  ),
  "socket-reuse-port": ignored("bool", "SO_REUSEPORT is never set", ["false"]),
  "socket-reuse-address": ignored("bool", "SO_REUSEADDR is always set"),
  "enable-grpc-gateway": ignored("bool", "the JSON gateway is always enabled", ["true"]),
  "raft-read-timeout": ignored("duration", "members detect dead connections with pings"),
  "raft-write-timeout": ignored("duration", "members detect dead connections with pings"),
  "memory-mlock": ignored("bool", "Node cannot lock memory; use a cgroup's memory.swap.max=0", [
    "false",
  ]),
  "api-version": yes("string", "3.5.21", "etcd version reported to clients (Flotilla only)."),
} as const;
