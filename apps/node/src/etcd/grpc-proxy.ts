import type { ProxyOptions } from "@flotilla/kv";
import { auto, protocol } from "../store/tls-options.js";
import { CLIENT_SRV_FLAGS, type ClientSrv, clientSrvOf } from "./bootstrap/client-srv.js";
import { keepAlive } from "./config.js";
import { durationMs } from "./flags/duration.js";
import { ignoredFlags } from "./flags/parse.js";
import {
  aboveZero,
  type FlagSpec,
  ignored,
  isTrue,
  refused,
  UsageError,
  yes,
} from "./flags/spec.js";
import { parseStart, startHelp } from "./flags/start-flags.js";

const COMMAND = "etcd grpc-proxy";
const ADDRESS = "127.0.0.1:23790";
const PINGS = "a member that does not answer is noticed by itself";

/** Flags of `etcd grpc-proxy start` (3.4 to 3.6), with etcd's defaults. */
export const PROXY_FLAGS = {
  endpoints: yes("string", "127.0.0.1:2379", "Client URLs of the cluster, by comma."),
  "endpoints-auto-sync-interval": yes(
    "duration",
    "0s",
    "How often the cluster is asked for its members, to go to those (0s: never).",
  ),
  "dial-keepalive-time": ignored("duration", PINGS),
  "dial-keepalive-timeout": ignored("duration", PINGS),
  "permit-without-stream": ignored("bool", PINGS),
  "listen-addr": yes("string", ADDRESS, "Where to listen; :PORT is on all addresses."),
  "advertise-client-url": {
    ...yes(
      "string",
      ADDRESS,
      "Told to clients as the only member; empty: the cluster's own members.",
    ),
    emptyCounts: true,
  },
  "resolver-prefix": yes("string", "", "Where proxies register, so that clients are told of all."),
  "resolver-ttl": yes("int", "0", "Seconds that a registration outlives its proxy."),
  namespace: yes("string", "", "Prefix of all keys, which clients do not see."),
  cert: yes("string", "", "PEM certificate shown to the cluster; it must have no common name."),
  key: yes("string", "", "Its private key."),
  cacert: yes("string", "", "Authorities of the cluster's certificates."),
  "insecure-skip-tls-verify": yes("bool", "false", "Take any certificate of the cluster."),
  "cert-file": yes("string", "", "PEM certificate shown to clients."),
  "key-file": yes("string", "", "Its private key."),
  "trusted-ca-file": yes("string", "", "Authorities of clients' certificates, asked of all."),
  "client-crl-file": yes("string", "", "Client certificates that are refused."),
  "listen-cipher-suites": yes("string", "", "TLS suites for clients, by IANA names and comma."),
  "auto-tls": yes("bool", "false", "Show clients a self-signed certificate."),
  "self-signed-cert-validity": yes("int", "1", "Years that the certificate of --auto-tls holds."),
  "tls-min-version": yes("string", "TLS1.2", "TLS1.2 or TLS1.3, of clients."),
  "tls-max-version": yes("string", "", "TLS1.2 or TLS1.3, of clients; empty: the newest."),
  "grpc-keepalive-min-time": yes("duration", "5s", "Between two pings of a client, at least."),
  "grpc-keepalive-interval": yes("duration", "2h", "Between two pings of the proxy to a client."),
  "grpc-keepalive-timeout": yes(
    "duration",
    "20s",
    "A client whose answer to a ping takes longer is cut off.",
  ),
  "max-send-bytes": yes("int", "1572864", "Bytes of one request."),
  "max-recv-bytes": ignored("int", "answers may have any size"),
  "max-concurrent-streams": yes("int", "math.MaxUint32", "Calls open at a time of one connection."),
  debug: yes("bool", "false", "More lines in the log."),
  "enable-pprof": ignored("bool", "Go's profiles are Go's: start it by node --cpu-prof"),
  "data-dir": ignored("string", "nothing is kept"),
  "metrics-addr": yes("string", "", "URLs for /health and /metrics alone, by comma."),
  ...CLIENT_SRV_FLAGS,
  "experimental-leasing-prefix": refused("string", "reads go to the cluster"),
  "experimental-serializable-ordering": ignored("bool", "serializable reads are those of a member"),
  "experimental-enable-grpc-logging": ignored("bool", "requests are not logged"),
} as const satisfies Record<string, FlagSpec>;

type ProxyFlags = Partial<Record<keyof typeof PROXY_FLAGS, string>>;

/** What a command line asks for. */
export interface ProxyCommand extends ProxyOptions {
  readonly debug: boolean;
  /** Where the endpoints are found, in place of those. */
  readonly srv?: ClientSrv;
  /** Flags that were given and do nothing here, each with the reason. */
  readonly ignored: Readonly<Record<string, string>>;
}

/** What follows `grpc-proxy`. Throws {@link UsageError}. */
export function parseProxy(argv: readonly string[]): ProxyCommand {
  const flags = parseStart(COMMAND, argv, PROXY_FLAGS);
  const listenTls = listenTlsOf(flags);
  const scheme = listenTls === undefined ? "http" : "https";
  const address = (flags["listen-addr"] ?? ADDRESS)
    .replace(/^https?:\/\//, "")
    // As in Go, no host is any address.
    .replace(/^:/, "[::]:");
  const tls = tlsOf(flags);
  const advertiseClientUrl = flags["advertise-client-url"] ?? ADDRESS;
  const resolver = resolverOf(flags);
  const srv = clientSrvOf(flags);
  const metricsUrls = flags["metrics-addr"]?.split(",").map((url) => url.trim());
  const years = Number(flags["self-signed-cert-validity"] ?? 0);
  const syncMembersMs = durationMs(flags["endpoints-auto-sync-interval"] ?? "0") ?? 0;
  return {
    debug: isTrue(flags.debug),
    ignored: ignoredFlags(flags, PROXY_FLAGS),
    ...(syncMembersMs === 0 ? {} : { syncMembersMs }),
    ...keepAlive(flags),
    ...(srv === undefined ? {} : { srv }),
    ...(metricsUrls === undefined ? {} : { metricsUrls }),
    endpoints: (flags.endpoints ?? "127.0.0.1:2379").split(",").map((url) => url.trim()),
    listenUrl: `${scheme}://${address}`,
    ...(listenTls === undefined ? {} : { listenTls }),
    ...(tls === undefined ? {} : { tls }),
    ...(advertiseClientUrl === "" ? {} : { advertiseClientUrl }),
    ...(resolver === undefined ? {} : { resolver }),
    ...(flags.namespace === undefined ? {} : { namespace: flags.namespace }),
    ...(years === 0 ? {} : { selfSignedYears: years }),
    ...numberOf("maxRequestBytes", flags["max-send-bytes"]),
    ...numberOf("maxConcurrentStreams", flags["max-concurrent-streams"]),
  };
}

/** The help on its flags, for who called `etcd` so. */
export function proxyHelp(command: string): string {
  return startHelp(`${command} grpc-proxy`, PROXY_FLAGS);
}

function tlsOf(flags: ProxyFlags): ProxyOptions["tls"] {
  const { cert, key, cacert } = flags;
  const insecureSkipVerify = isTrue(flags["insecure-skip-tls-verify"]);
  if (cert === undefined && key === undefined && cacert === undefined && !insecureSkipVerify) {
    return undefined;
  }
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError(`${COMMAND}: --cert and --key go together`);
  }
  return {
    ...(cert === undefined || key === undefined ? {} : { certFile: cert, keyFile: key }),
    ...(cacert === undefined ? {} : { caFile: cacert }),
    ...(insecureSkipVerify ? { insecureSkipVerify } : {}),
  };
}

function listenTlsOf(flags: ProxyFlags): ProxyOptions["listenTls"] {
  const certFile = flags["cert-file"];
  const keyFile = flags["key-file"];
  const suites = flags["listen-cipher-suites"];
  const held = { ...flags, ...(suites === undefined ? {} : { "cipher-suites": suites }) };
  if (certFile === undefined && keyFile === undefined) {
    return isTrue(flags["auto-tls"]) ? auto(held) : undefined;
  }
  if (certFile === undefined || keyFile === undefined) {
    throw new UsageError(`${COMMAND}: --cert-file and --key-file go together`);
  }
  const trustedCaFile = flags["trusted-ca-file"];
  const crlFile = flags["client-crl-file"];
  return {
    certFile,
    keyFile,
    ...(trustedCaFile === undefined ? {} : { trustedCaFile }),
    ...(crlFile === undefined ? {} : { crlFile }),
    ...protocol(held),
  };
}

function resolverOf(flags: ProxyFlags): ProxyOptions["resolver"] {
  const prefix = flags["resolver-prefix"] ?? "";
  const ttlSeconds = Number(flags["resolver-ttl"] ?? 0);
  if ((prefix === "") !== (ttlSeconds === 0)) {
    throw new UsageError(`${COMMAND}: --resolver-prefix and --resolver-ttl go together`);
  }
  return prefix === "" ? undefined : { prefix, ttlSeconds };
}

/** As etcd: 0 is the default. */
function numberOf<K extends string>(name: K, value: string | undefined): { [_ in K]?: number } {
  const number = aboveZero(value);
  return number === undefined ? {} : ({ [name]: number } as { [_ in K]: number });
}
