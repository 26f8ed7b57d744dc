import { ignored, refused, yes } from "./spec.js";

const NO_V2_PROXY = "the v2 proxy is not served: use 'etcd gateway'";
const DISCOVERY_PINGS = "a store that does not answer is noticed by itself";

/** etcd's flags of a cluster's beginning and its rules. */
export const CLUSTERING_FLAGS = {
  "initial-advertise-peer-urls": yes(
    "string",
    "http://localhost:2380",
    "This member's peer URLs to advertise to the rest of the cluster.",
  ),
  "initial-cluster": yes(
    "string",
    "default=http://localhost:2380",
    "name=peer-url,… of all first members.",
  ),
  "initial-cluster-state": yes("string", "new", "Initial cluster state ('new' or 'existing')."),
  "initial-cluster-token": yes("string", "etcd-cluster", "Tells clusters apart."),
  "advertise-client-urls": yes(
    "string",
    "http://localhost:2379",
    "This member's client URLs to advertise to the public.",
  ),
  "join-endpoints": yes(
    "string",
    "",
    "With state 'existing': client URLs of members that run, in place of their peer URLs (not etcd's).",
  ),
  discovery: yes(
    "string",
    "",
    "URL of a discovery token of etcd's v2 service (https://host/token).",
  ),
  "discovery-token": yes("string", "", "Token below which the first members find each other."),
  "discovery-endpoints": yes("string", "", "Client URLs of the store that has the token."),
  "discovery-dial-timeout": ignored("duration", "--discovery-request-timeout is for it all"),
  "discovery-request-timeout": yes(
    "duration",
    "5s",
    "How long one request to that store may take.",
  ),
  "discovery-keepalive-time": ignored("duration", DISCOVERY_PINGS),
  "discovery-keepalive-timeout": ignored("duration", DISCOVERY_PINGS),
  "discovery-insecure-transport": ignored("bool", "the scheme of --discovery-endpoints says it"),
  "discovery-insecure-skip-tls-verify": yes("bool", "false", "Take any certificate of that store."),
  "discovery-cert": yes("string", "", "PEM certificate shown to that store."),
  "discovery-key": yes("string", "", "Its private key."),
  "discovery-cacert": yes("string", "", "Authorities of that store's certificate."),
  "discovery-user": yes("string", "", "user or user:password of that store."),
  "discovery-password": yes("string", "", "The user's password."),
  "discovery-fallback": refused("string", NO_V2_PROXY, ["exit", "proxy"]),
  "discovery-proxy": refused("string", "the discovery service is asked without a proxy"),
  "discovery-srv": yes("string", "", "Domain whose SRV records name the first members."),
  "discovery-srv-name": yes("string", "", "Behind etcd-server in the names of those records."),
  "strict-reconfig-check": yes(
    "bool",
    "true",
    "Refuse changes of membership that too few running members would be left by.",
  ),
  "pre-vote": ignored("bool", "elections always begin with a pre-vote", ["true"]),
  "auto-compaction-retention": yes(
    "string",
    "0",
    "History that is kept: a duration or hours, or a number of revisions (0: all).",
  ),
  "auto-compaction-mode": yes("string", "periodic", "What that is: periodic or revision."),
  "enable-v2": yes("bool", "false", "Serve the v2 keys API."),
  "v2-deprecation": ignored("string", "only --enable-v2 controls the v2 API"),
  proxy: refused("string", NO_V2_PROXY, ["off"]),
  "proxy-failure-wait": ignored("int", NO_V2_PROXY),
  "proxy-refresh-interval": ignored("int", NO_V2_PROXY),
  "proxy-dial-timeout": ignored("int", NO_V2_PROXY),
  "proxy-write-timeout": ignored("int", NO_V2_PROXY),
  "proxy-read-timeout": ignored("int", NO_V2_PROXY),
  "force-new-cluster": yes("bool", "false", "A lost cluster's last member goes on as a new one."),
  "unsafe-no-fsync": ignored("bool", "every write is synced all the same: nothing unsafe is done"),
} as const;
