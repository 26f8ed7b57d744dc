import { ignored, refused, renamed, yes } from "./spec.js";

const TURN_BY_TURN = "compaction goes on in steps that hold nobody up";
const NEW_NAME = "given under its name without 'experimental-' it is told of there";
const COMPARED = "--corrupt-check-time compares the data whether it was compacted or not";
const CHECKPOINTS = "what is left of longer leases is always kept, every five minutes";
const LEGACY = "etcd ignores it too";

/** etcd's flags of newer and older abilities. */
export const FEATURE_FLAGS = {
  "corrupt-check-time": yes(
    "duration",
    "0s",
    "How often the leader compares all members' data (0s: never).",
  ),
  "compact-hash-check-time": ignored("duration", COMPARED),
  "compaction-batch-limit": ignored("int", TURN_BY_TURN),
  "compaction-sleep-interval": ignored("duration", TURN_BY_TURN),
  "watch-progress-notify-interval": yes(
    "duration",
    "10m",
    "Silence after which watches that want it are told of progress.",
  ),
  "warning-apply-duration": ignored("duration", "/metrics has the times of requests"),
  "bootstrap-defrag-threshold-megabytes": ignored("int", "there is nothing to defragment"),
  "max-learners": yes("int", "1", "Learners that the cluster may have at a time."),
  "auto-promote-learners": yes(
    "bool",
    "false",
    "Learners get a vote once they have nearly all of the leader's log (not etcd's).",
  ),
  "downgrade-check-time": ignored("duration", "there is no downgrade to check"),
  "snapshot-catchup-entries": yes(
    "int",
    "5000",
    "Log entries kept behind a snapshot for members that lag.",
  ),
  "next-cluster-version-compatible": ignored("bool", "members of all versions are compatible"),
  "feature-gates": ignored("string", "etcd's gates are of etcd's code"),
  "experimental-initial-corrupt-check": ignored("bool", "damage is always looked for at the start"),
  "experimental-corrupt-check-time": renamed("duration", "corrupt-check-time"),
  "experimental-compact-hash-check-enabled": ignored("bool", COMPARED),
  "experimental-compact-hash-check-time": ignored("duration", COMPARED),
  "experimental-compaction-batch-limit": ignored("int", TURN_BY_TURN),
  "experimental-compaction-sleep-interval": ignored("duration", TURN_BY_TURN),
  "experimental-watch-progress-notify-interval": renamed(
    "duration",
    "watch-progress-notify-interval",
  ),
  "experimental-warning-apply-duration": ignored("duration", NEW_NAME),
  "experimental-warning-unary-request-duration": ignored("duration", NEW_NAME),
  "experimental-bootstrap-defrag-threshold-megabytes": ignored("int", NEW_NAME),
  "experimental-max-learners": renamed("int", "max-learners"),
  "experimental-downgrade-check-time": ignored("duration", NEW_NAME),
  "experimental-snapshot-catchup-entries": renamed("int", "snapshot-catchup-entries"),
  "experimental-snapshot-catch-up-entries": renamed("int", "snapshot-catchup-entries"),
  "experimental-enable-lease-checkpoint": ignored("bool", CHECKPOINTS),
  "experimental-enable-lease-checkpoint-persist": ignored("bool", CHECKPOINTS),
  "experimental-backend-bbolt-freelist-type": ignored("string", "this store has no bbolt"),
  "experimental-peer-skip-client-san-verification": ignored("bool", NEW_NAME),
  "experimental-memory-mlock": ignored("bool", "Node cannot lock memory", ["false"]),
  "experimental-txn-mode-write-with-shared-buffer": ignored("bool", "this store has no bbolt"),
  "experimental-stop-grpc-service-on-defrag": ignored("bool", "defragmenting stops nothing"),
  "experimental-set-member-localaddr": ignored(
    "bool",
    "the system chooses the address to call from",
  ),
  "experimental-wait-cluster-ready-timeout": ignored("duration", "clients are served at once"),
  "experimental-enable-v2v3": refused("string", "use --enable-v2"),
  "experimental-enable-distributed-tracing": ignored("bool", "calls are not traced", ["false"]),
  "experimental-distributed-tracing-address": ignored("string", NEW_NAME),
  "experimental-distributed-tracing-service-name": ignored("string", NEW_NAME),
  "experimental-distributed-tracing-instance-id": ignored("string", NEW_NAME),
  "experimental-distributed-tracing-sampling-rate": ignored("int", NEW_NAME),
  "cluster-active-size": ignored("string", LEGACY),
  "cluster-remove-delay": ignored("string", LEGACY),
  "cluster-sync-interval": ignored("string", LEGACY),
  config: ignored("string", LEGACY),
  force: ignored("bool", LEGACY),
  "max-result-buffer": ignored("string", LEGACY),
  "max-retry-attempts": ignored("string", LEGACY),
  "peer-heartbeat-interval": ignored("string", LEGACY),
  "peer-election-timeout": ignored("string", LEGACY),
  "retry-interval": ignored("string", LEGACY),
  snapshot: ignored("bool", LEGACY),
  v: ignored("bool", LEGACY),
  vv: ignored("bool", LEGACY),
} as const;
