import { parseSize, parseTimeSpan } from "@flotilla/units";
import * as v from "valibot";
import { IMAGE_OPTIONS } from "./image-options.js";
import { INGRESS_OPTIONS } from "./ingress-options.js";
import { NETWORK_OPTIONS } from "./network-options.js";

/** `host:port`, IPv6 in brackets; port 0 picks a free one. */
const address = v.pipe(
  v.string(),
  v.regex(/^(\[[0-9a-fA-F:]+\]|[^\s:/]+):\d{1,5}$/, "must be HOST:PORT, such as 127.0.0.1:2379"),
);

const clusterId = v.pipe(
  v.string(),
  v.regex(
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/,
    "must be 1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit",
  ),
);

const memberName = v.pipe(
  v.string(),
  v.regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, "must be a name such as n1"),
);

/** `n1=http://10.0.0.1:2380,n2=…` → name → URLs. */
const initialCluster = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const members: Record<string, string[]> = {};
    for (const part of dataset.value.split(",").filter(Boolean)) {
      const at = part.indexOf("=");
      const url = part.slice(at + 1);
      if (at < 1 || !/^https?:\/\/[^\s/]+:\d+$/.test(url)) {
        addIssue({ message: `"${part}" must be NAME=http://HOST:PORT` });
        return NEVER;
      }
      const name = part.slice(0, at);
      members[name] = [...(members[name] ?? []), url];
    }
    return members;
  }),
);

/** `http://10.0.0.1:2379,…` */
const urls = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const list = dataset.value.split(",").filter(Boolean);
    const bad = list.find((url) => !/^https?:\/\/[^\s/]+:\d+$/.test(url));
    if (bad === undefined) return list;
    addIssue({ message: `"${bad}" must be http://HOST:PORT` });
    return NEVER;
  }),
);

const metadata = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const pairs: Record<string, string> = {};
    for (const part of dataset.value.split(",").filter(Boolean)) {
      const [key, value, ...more] = part.split("=");
      if (!key || value === undefined || more.length > 0) {
        addIssue({ message: `"${part}" must be KEY=VALUE with one "="` });
        return NEVER;
      }
      pairs[key.trim()] = value.trim();
    }
    return pairs;
  }),
);

/** `cpu=4,memory=8G,tasks=5000` → thousandths of a CPU, bytes, tasks. */
const capacity = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    const amounts: { cpu?: number; memory?: number; tasks?: number } = {};
    for (const part of dataset.value.split(",").filter(Boolean)) {
      const [name, text = ""] = part.split("=");
      const number = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
      if (name === "cpu") amounts.cpu = Math.floor(number * 1_000);
      else if (name === "memory") amounts.memory = parseSize(text) ?? Number.NaN;
      else if (name === "tasks") amounts.tasks = Math.floor(number);
      if (Number.isNaN(amounts[name as keyof typeof amounts] ?? Number.NaN)) {
        addIssue({ message: `"${part}" must be cpu=NUMBER, memory=SIZE or tasks=NUMBER` });
        return NEVER;
      }
    }
    return amounts;
  }),
);

/** `embedded`, or `etcd://host:2379,host:2379`; `etcds` for TLS. */
/** Bytes, or `auto`. */
const sizeOrAuto = v.pipe(
  v.string(),
  v.transform((text) => (text === "auto" ? text : parseSize(text))),
  v.union(
    [v.literal("auto"), v.pipe(v.number(), v.minValue(1))],
    "must be auto, or a size such as 4G",
  ),
);

const store = v.pipe(
  v.string(),
  v.regex(
    /^(embedded|etcds?:\/\/[^\s/,]+:\d+(,[^\s/,]+:\d+)*)$/,
    'must be "embedded" or etcd://HOST:PORT[,HOST:PORT…]',
  ),
);

const number = (min: number, max: number) =>
  v.pipe(
    v.string(),
    v.regex(/^\d+(\.\d+)?$/, "must be a number"),
    v.transform(Number),
    v.minValue(min, `must be at least ${min}`),
    v.maxValue(max, `must be at most ${max}`),
  );

/** `90d` or `30s` → milliseconds. */
const lifetime = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    try {
      return Math.round(parseTimeSpan(dataset.value));
    } catch {
      addIssue({ message: "must be a time span such as 90d" });
      return NEVER;
    }
  }),
  v.minValue(5_000, "must be at least 5s"),
  v.maxValue(3_653 * 86_400_000, "must be at most 10y"),
);

const flag = v.pipe(
  v.picklist(["true", "false"], "must be true or false"),
  v.transform((text) => text === "true"),
);

/**
 * All settings. Each name is a flag (`--data-dir`), an environment variable (`FLOTILLA_DATA_DIR`)
 * and a key of the JSON configuration file (`data-dir`).
 */
export const OPTIONS = {
  name: { schema: memberName, default: "default", help: "this machine's name" },
  "data-dir": {
    schema: v.pipe(v.string(), v.nonEmpty("must be a directory")),
    default: "/var/lib/flotilla",
    help: "directory for this machine's store, journals and identity; must not be shared",
  },
  "cluster-id": {
    schema: clusterId,
    default: "flotilla",
    help: "cluster ID; machines and data with another ID are refused",
  },
  "initial-cluster": {
    schema: initialCluster,
    default: "",
    help: "initial store members, NAME=http(s)://HOST:PORT,…; empty for a single machine",
  },
  discovery: {
    schema: v.union(
      [v.literal(""), v.pipe(v.string(), v.regex(/^https?:\/\/[^\s/]+\/[^\s/]+$/))],
      "must be http://HOST:PORT/TOKEN, as printed by flotilla discovery",
    ),
    default: "",
    help: "bootstrap URL from flotilla discovery, instead of --initial-cluster; first start only",
  },
  join: {
    schema: urls,
    default: "",
    help: "client URLs of the cluster to join after flotilla member add; first start only",
  },
  "force-new-cluster": {
    schema: flag,
    default: "false",
    help:
      "recover from a permanent loss of quorum: keep the data and make this the store's only " +
      "member; applied once",
  },
  "enable-v2": {
    schema: flag,
    default: "false",
    help: "serve etcd's v2 keys API on the embedded store's client port, in a separate key space",
  },
  store: {
    schema: store,
    default: "embedded",
    help: "embedded, or an external etcd: etcd://HOST:PORT,… (etcds:// for TLS)",
  },
  "store-username": { schema: v.string(), default: "", help: "user name for an external etcd" },
  "store-password": { schema: v.string(), default: "", help: "password for --store-username" },
  "store-ca-file": {
    schema: v.string(),
    default: "",
    help: "CA certificate (PEM) that verifies an external etcd; empty for the system's CAs",
  },
  "store-cert-file": {
    schema: v.string(),
    default: "",
    help: "client certificate (PEM) for an external etcd",
  },
  "store-key-file": {
    schema: v.string(),
    default: "",
    help: "private key (PEM) for --store-cert-file",
  },
  "store-share-credentials": {
    schema: flag,
    default: "true",
    help: "on a manager: pass its certificate, key and password for an external etcd to machines that join",
  },
  "store-request-timeout": {
    schema: number(0.1, 3_600),
    default: "5",
    help: "time limit in seconds for a request to an external etcd, or from a worker to the store, including retries on other members",
  },
  "store-keep-revisions": {
    schema: v.pipe(
      number(0, 1e9),
      v.integer("must be a whole number"),
      v.check((count) => count === 0 || count >= 100, "must be 0, or at least 100"),
    ),
    default: "0",
    help: "compact an external etcd to this many revisions, for all of its users; 0 leaves compaction to etcd",
  },
  "key-prefix": {
    schema: v.pipe(v.string(), v.regex(/^\/[^\s]*$/, "must start with /")),
    default: "/flotilla/",
    help: "key prefix of the cluster's records in the store",
  },
  "listen-peer": {
    schema: address,
    default: "127.0.0.1:2380",
    help: "address to listen on for store peers, HOST:PORT",
  },
  "listen-client": {
    schema: address,
    default: "127.0.0.1:2379",
    help: "address to listen on for store clients (etcd v3), HOST:PORT",
  },
  "cert-file": {
    schema: v.string(),
    default: "",
    help:
      "TLS certificate (PEM) for --listen-client; the store's TLS files are reloaded when " +
      "they change",
  },
  "key-file": { schema: v.string(), default: "", help: "private key (PEM) for --cert-file" },
  "trusted-ca-file": {
    schema: v.string(),
    default: "",
    help: "CA certificate (PEM) that verifies store clients; if set, every client needs a certificate",
  },
  "client-cert-auth": {
    schema: flag,
    default: "false",
    help:
      "require certificates from store clients; with store authentication on, the common " +
      "name is the user",
  },
  "peer-cert-file": {
    schema: v.string(),
    default: "",
    help: "TLS certificate (PEM) for connections between store members",
  },
  "peer-key-file": {
    schema: v.string(),
    default: "",
    help: "private key (PEM) for --peer-cert-file",
  },
  "peer-trusted-ca-file": {
    schema: v.string(),
    default: "",
    help: "CA certificate (PEM) that verifies store members; other peers are refused",
  },
  "advertise-client": {
    schema: v.union([v.literal(""), address], "must be HOST:PORT"),
    default: "",
    help: "address at which others reach --listen-client, if different, HOST:PORT",
  },
  "advertise-api": {
    schema: v.union([v.literal(""), address], "must be HOST:PORT"),
    default: "",
    help: "address at which other machines reach --listen-api, if different, HOST:PORT",
  },
  "listen-api": {
    schema: address,
    default: "127.0.0.1:49153",
    help: "address to listen on for the HTTP API, HOST:PORT",
  },
  "api-auth": {
    schema: v.literal(
      "true",
      "is refused on TCP: use a token (flotilla token create), or the unix socket " +
        "DATA-DIR/api.sock, which needs none",
    ),
    default: "true",
    help:
      "require a token or certificate on --listen-api; cannot be turned off; the unix socket " +
      "needs neither",
  },
  "api-cert-file": {
    schema: v.string(),
    default: "",
    help: "TLS certificate (PEM) for --listen-api; enables HTTPS; reloaded on SIGHUP",
  },
  "api-key-file": {
    schema: v.string(),
    default: "",
    help: "private key (PEM) for --api-cert-file",
  },
  "api-ca-file": {
    schema: v.string(),
    default: "",
    help:
      "CA certificate (PEM) that verifies other nodes and API clients; a client's OU is its " +
      "role: read, deploy or admin",
  },
  "certificate-lifetime": {
    schema: lifetime,
    default: "90d",
    help: "lifetime of the machine certificates that this manager issues; they are renewed at half of it",
  },
  "listen-dns": {
    schema: v.union([v.literal("off"), address], 'must be HOST:PORT or "off"'),
    default: "off",
    help: "address to listen on for service discovery DNS, HOST:PORT, or off",
  },
  "dns-forward": {
    schema: v.pipe(
      v.string(),
      v.transform((text) => text.split(",").filter(Boolean)),
    ),
    default: "",
    help:
      "upstream DNS resolvers for other names, IP[:PORT],…; if empty, --listen-dns refuses " +
      "those queries",
  },
  domain: {
    schema: v.string(),
    default: "flotilla.local",
    help: "DNS domain of the services; the default is also served as flotilla.internal",
  },
  "public-ip": {
    schema: v.pipe(v.string(), v.ip("must be an IP address")),
    default: "127.0.0.1",
    help: "IP address at which other machines and clients reach this machine and its services",
  },
  metadata: {
    schema: metadata,
    default: "",
    help: "labels that MachineMetadata= matches, KEY=VALUE,…",
  },
  capacity: {
    schema: capacity,
    default: "",
    help: "resources available to units, such as cpu=4,memory=8G,tasks=5000; empty to detect them",
  },
  "build-memory": {
    schema: sizeOrAuto,
    default: "auto",
    help: "memory limit of each build step, such as 4G; auto leaves a tenth of the machine's memory free",
  },
  "replacement-wait": {
    schema: v.pipe(number(1, 300), v.integer("must be a whole number")),
    default: "30",
    help: "seconds for which requests and connections wait while a service is replaced on purpose",
  },
  "machine-ttl": {
    schema: v.pipe(number(2, 3_600), v.integer("must be a whole number")),
    default: "3",
    help:
      "seconds without a heartbeat until a machine counts as down; with an external --store, " +
      "the default is 10",
  },
  "machine-ttl-max": {
    schema: v.pipe(number(2, 3_600), v.integer("must be a whole number")),
    default: "48",
    help:
      "seconds to which the TTL grows in a large or overloaded cluster; if --machine-ttl is set, " +
      "the default is that value",
  },
  "restart-grace": {
    schema: number(0, 86_400),
    default: "120",
    help: "seconds that units wait for their machine after the whole cluster has restarted; at most 15 for containers without data",
  },
  "rebalance-after": {
    schema: number(0, 86_400),
    default: "120",
    help: "seconds that a machine must have been up before replicas are spread to it automatically",
  },
  "history-interval": {
    schema: v.pipe(number(0, 3_600), v.integer("must be a whole number")),
    default: "60",
    help: "seconds between the samples of resource use that the dashboard's charts show; 0 records none",
  },
  "offline-start": {
    schema: number(0, 86_400),
    default: "15",
    help: "seconds to wait for a quorum before starting the units that ran here last; 0 never does",
  },
  "engine-interval": {
    schema: number(0.1, 3_600),
    default: "2",
    help: "seconds between the engine's reconciliation passes while nothing changes",
  },
  strategy: {
    schema: v.picklist(["least-units", "spread", "pack"], "must be least-units, spread or pack"),
    default: "least-units",
    help:
      "placement strategy: least-units, spread (emptiest machine) or pack (fullest); use the " +
      "same on all machines",
  },
  "token-limit": {
    schema: v.pipe(number(1, 10_000), v.integer("must be a whole number")),
    default: "100",
    help: "maximum number of entries per page in the fleet API",
  },
  engine: { schema: flag, default: "true", help: "allow this machine to become the engine leader" },
  "heartbeat-interval": {
    schema: number(10, 10_000),
    default: "100",
    help: "milliseconds between the Raft leader's heartbeats",
  },
  "election-timeout": {
    schema: number(50, 50_000),
    default: "1000",
    help: "milliseconds without a heartbeat before an election",
  },
  ...IMAGE_OPTIONS,
  ...INGRESS_OPTIONS,
  ...NETWORK_OPTIONS,
  "log-level": {
    schema: v.picklist(
      ["trace", "debug", "info", "warn", "error", "fatal", "silent"],
      "must be trace, debug, info, warn, error, fatal or silent",
    ),
    default: "info",
    help: "minimum log level: trace, debug, info, warn, error, fatal or silent",
  },
} as const;

export type OptionName = keyof typeof OPTIONS;

/** All settings, checked and typed. */
export type Config = {
  readonly [K in OptionName]: v.InferOutput<(typeof OPTIONS)[K]["schema"]>;
};
