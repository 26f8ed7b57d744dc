/** Names of the gRPC metadata and HTTP headers that etcd uses. */

/** If "true", the member rejects the call while it has no leader. */
export const HAS_LEADER = "hasleader";
/** The auth token of a logged-in client. */
export const TOKEN = "token";
/** The cluster ID in hexadecimal. Sent with every HTTP request and response on the peer port. */
export const CLUSTER_ID = "x-etcd-cluster-id";
