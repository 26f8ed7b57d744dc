import { KvError } from "@flotilla/kv-client";
import { TIMER_MS_MAX } from "@flotilla/kv-client/internal";
import type { Authorizer } from "../access/types.js";
import { API_VERSION } from "../api/version.js";
import type { AuditOptions } from "../audit/types.js";
import { JwtTokens } from "../auth/jwt.js";
import { SimpleTokens } from "../auth/simple-tokens.js";
import type { TokenProvider } from "../auth/token-provider.js";
import type { RestoreOptions } from "../restore/types.js";
import type { Limits } from "../server/backend.js";
import { DEFAULT_LIMITS } from "../server/backend.js";
import type { BrowserRules } from "../server/client-port/browser-rules.js";
import { KEEP_ALIVE, type KeepAlive } from "../server/http2/keep-alive.js";
import type { TaskListener } from "../task-listener.js";
import type { ClientTls, PeerTls } from "../tls/types.js";
import type { HistoryKept } from "./tasks/auto-compaction.js";
import type { AuthTokens, ClientKeepAlive, ForcedStore, MemberOptions } from "./types.js";

/** etcd's `--initial-cluster-token`. */
const DEFAULT_TOKEN = "etcd-cluster";
const freeLoopback = (secure: boolean): string => `http${secure ? "s" : ""}://127.0.0.1:0`;

/** A listen address parsed from a URL. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** A listen address and whether it uses TLS. */
export interface Listener extends HostPort {
  readonly secure: boolean;
  /** A Unix socket's file, in place of host and port. */
  readonly path?: string;
}

/** A member's options with every default filled in. */
export interface MemberSettings {
  readonly name: string;
  readonly storage: { readonly directory: string } | "memory";
  readonly listenClient: readonly Listener[];
  readonly listenMetrics: readonly Listener[];
  readonly listenPeer: readonly Listener[];
  readonly clientTls: ClientTls | null;
  readonly peerTls: PeerTls | null;
  readonly selfSignedYears: number;
  readonly tokens: TokenProvider;
  readonly version: string;
  readonly advertiseClientUrls: readonly string[] | null;
  readonly advertisePeerUrls: readonly string[] | null;
  readonly initialCluster: Readonly<Record<string, readonly string[]>> | null;
  readonly token: string;
  readonly tokenGiven: boolean;
  readonly join: boolean;
  readonly joinEndpoints: readonly string[];
  readonly forceNewCluster: boolean;
  readonly onForced: ((forced: ForcedStore) => void) | null;
  readonly restore: RestoreOptions | null;
  readonly onTaskOutcome: TaskListener | undefined;
  readonly onPeerRefused: ((error: Error) => void) | null;
  readonly onOtherToken: ((message: string) => void) | null;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly electionTicks: number;
  readonly maxElectionStretch: number;
  readonly snapshotCount: number | null;
  readonly snapshotBytes: number | null;
  readonly memoryBytes: number | null;
  readonly autoPromoteLearners: boolean;
  readonly leaseCheckpointMs: number;
  readonly snapshotCatchUpEntries: number | null;
  readonly historyKept: HistoryKept;
  readonly corruptCheckMs: number;
  readonly watchProgressMs: number;
  readonly limits: Limits;
  readonly clientKeepAlive: KeepAlive;
  readonly browserRules: BrowserRules;
  readonly bcryptCost: number;
  readonly audit: AuditOptions | null;
  readonly authorizer: Authorizer | null;
  readonly learnersServe: boolean;
  readonly enableV2: boolean;
}

/** Fills in the defaults. Throws KvError `invalid-options` for invalid values. */
export function resolveOptions(options: MemberOptions): MemberSettings {
  const tickMs = options.heartbeatMs ?? 100;
  const electionMs = options.electionMs ?? 10 * tickMs;
  if (!(tickMs > 0) || electionMs < 5 * tickMs) {
    throw invalid(`electionMs (${electionMs}) must be at least five times heartbeatMs (${tickMs})`);
  }
  const name = options.name ?? "default";
  const initialCluster = options.initialCluster ?? null;
  if (options.restore !== undefined && options.initialClusterState === "existing") {
    throw invalid("restore creates a new cluster and cannot be used by a joining member");
  }
  return {
    name,
    storage: options.storage ?? "memory",
    ...resolveListeners(options),
    selfSignedYears: options.selfSignedYears ?? 1,
    tokens: resolveTokens(options.authTokens),
    version: options.apiVersion ?? API_VERSION,
    advertiseClientUrls: options.advertiseClientUrls ?? null,
    advertisePeerUrls: options.advertisePeerUrls ?? initialCluster?.[name] ?? null,
    initialCluster,
    token: options.clusterToken ?? DEFAULT_TOKEN,
    tokenGiven: options.clusterToken !== undefined,
    join: options.initialClusterState === "existing",
    joinEndpoints: options.joinEndpoints ?? [],
    forceNewCluster: options.forceNewCluster ?? false,
    onForced: options.onForced ?? null,
    restore: options.restore ?? null,
    onTaskOutcome: options.onTaskOutcome,
    onPeerRefused: options.onPeerRefused ?? null,
    onOtherToken: options.onOtherToken ?? null,
    tickMs,
    electionMs,
    electionTicks: Math.round(electionMs / tickMs),
    maxElectionStretch: options.maxElectionStretch ?? 1,
    snapshotCount: options.snapshotCount ?? null,
    snapshotBytes: options.snapshotBytes ?? null,
    memoryBytes: options.memoryBytes ?? null,
    autoPromoteLearners: options.autoPromoteLearners ?? false,
    leaseCheckpointMs: interval(options.leaseCheckpointMs ?? 300_000),
    snapshotCatchUpEntries: options.snapshotCatchUpEntries ?? null,
    historyKept: {
      revisions: options.keepRevisions ?? null,
      ms: options.keepHistoryMs ?? null,
      bytes: options.historyBytesMax ?? null,
    },
    corruptCheckMs: interval(options.corruptCheckMs ?? 0),
    watchProgressMs: interval(options.watchProgressMs ?? 600_000),
    audit: options.audit ?? null,
    authorizer: options.authorizer ?? null,
    learnersServe: options.learnersServe ?? false,
    enableV2: options.enableV2 ?? false,
    bcryptCost: resolveCost(options.bcryptCost),
    browserRules: {
      corsOrigins: options.corsOrigins ?? [],
      hostWhitelist: options.hostWhitelist ?? ["*"],
      refusesOtherOrigins: options.authorizer !== undefined,
    },
    clientKeepAlive: resolveKeepAlive(options.clientKeepAlive),
    limits: {
      maxTxnOps: options.maxTxnOps ?? DEFAULT_LIMITS.maxTxnOps,
      maxRequestBytes: options.maxRequestBytes ?? DEFAULT_LIMITS.maxRequestBytes,
      quotaBytes: options.quotaBytes ?? DEFAULT_LIMITS.quotaBytes,
      requestTimeoutMs: 5000 + 2 * electionMs,
      maxConcurrentStreams: options.maxConcurrentStreams ?? null,
      maxLearners: options.maxLearners ?? DEFAULT_LIMITS.maxLearners,
      strictReconfigCheck: options.strictReconfigCheck ?? DEFAULT_LIMITS.strictReconfigCheck,
    },
  };
}

/** Clamps an interval to the longest delay that a timer supports. */
function interval(ms: number): number {
  return Math.min(ms, TIMER_MS_MAX);
}

function resolveCost(cost = 10): number {
  if (Number.isInteger(cost) && cost >= 4 && cost <= 16) return cost;
  throw invalid(`bcryptCost must be from 4 to 16, not ${cost}`);
}

/** Throws KvError `invalid-options`. */
export function resolveKeepAlive(given: ClientKeepAlive = {}): KeepAlive {
  for (const [name, ms] of Object.entries(given)) {
    if (ms >= 1 && ms <= TIMER_MS_MAX) continue;
    throw invalid(`clientKeepAlive.${name} must be from 1 to ${TIMER_MS_MAX}, not ${ms}`);
  }
  return { ...KEEP_ALIVE, ...given };
}

function resolveTokens(tokens: AuthTokens = {}): TokenProvider {
  if (tokens.jwt !== undefined) return new JwtTokens(tokens.jwt);
  return new SimpleTokens(tokens.ttlSeconds === undefined ? undefined : tokens.ttlSeconds * 1000);
}

function resolveListeners(
  options: MemberOptions,
): Pick<MemberSettings, "listenClient" | "listenMetrics" | "listenPeer" | "clientTls" | "peerTls"> {
  const clientTls = options.clientTls ?? null;
  const peerTls = options.peerTls ?? null;
  const { listenClientUrls = [freeLoopback(clientTls !== null)] } = options;
  const { listenPeerUrls = [freeLoopback(peerTls !== null)] } = options;
  const listenClient = listenClientUrls.map(parseListener);
  const listenMetrics = (options.listenMetricsUrls ?? []).map(parseListener);
  const listenPeer = listenPeerUrls.map(parseListener);
  if (clientTls === null && [...listenClient, ...listenMetrics].some(({ secure }) => secure)) {
    throw invalid(
      "listening for clients on an https or unixs URL requires a certificate (clientTls)",
    );
  }
  if (peerTls === null && listenPeer.some(({ secure }) => secure)) {
    throw invalid("listening for peers on an https or unixs URL requires a certificate (peerTls)");
  }
  return { listenClient, listenMetrics, listenPeer, clientTls, peerTls };
}

export function invalid(message: string): KvError {
  return new KvError("invalid-options", message);
}

export function parseListener(url: string): Listener {
  const unix = /^unix(s?):\/\/(.+)$/.exec(url);
  if (unix !== null) {
    return { host: "localhost", port: 0, secure: unix[1] === "s", path: unix[2] ?? "" };
  }
  const match = /^(https?):\/\/(\[[^\]]+\]|[^:/]+):(\d+)\/?$/.exec(url);
  if (match === null)
    throw invalid(`cannot listen on "${url}": expected http(s)://host:port or unix(s)://path`);
  const [, scheme, host = "", port] = match;
  return { host: host.replace(/^\[|\]$/g, ""), port: Number(port), secure: scheme === "https" };
}

/** Returns a listener's URL. A wildcard address cannot be dialled, so it becomes loopback. */
export function urlOf({ host, port, secure, path }: Listener): string {
  if (path !== undefined) return `unix${secure ? "s" : ""}://${path}`;
  const reachable = host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
  const address = reachable.includes(":") ? `[${reachable}]` : reachable;
  return `${secure ? "https" : "http"}://${address}:${port}`;
}

/** Returns `host:port`, or the path of a Unix socket. */
export function addressOf({ host, port, path }: HostPort & { readonly path?: string }): string {
  if (path !== undefined) return path;
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
