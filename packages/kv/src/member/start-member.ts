import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KvError } from "@flotilla/kv-client";
import type { Command, CommandResult } from "@flotilla/kv-client/internal";
import { RaftError } from "@flotilla/raft";
import { type Member, RaftGroup, type TlsOptions } from "@flotilla/raft/node";
import { ConnectionGate } from "../access/connection-gate.js";
import { AuditTrail } from "../audit/audit-trail.js";
import { commandCodec } from "../codec/command.js";
import { MEMBER_OPTIONS } from "../known-options.js";
import { leaseClock } from "../lease/lease-clock.js";
import { Lessor } from "../lease/lessor.js";
import { Backend, toKvError } from "../server/backend.js";
import { withBrowserRules } from "../server/client-port/browser-rules.js";
import { httpRoutes, statusRoutes } from "../server/client-port/http-routes.js";
import { StatusPort } from "../server/client-port/status-port.js";
import { Gateway } from "../server/gateway/gateway.js";
import { cannotListen, GrpcBinding } from "../server/grpc/binding.js";
import type { MemberAttributes } from "../server/member-record.js";
import { isPlainPeer, publicId } from "../server/member-record.js";
import { RaftMeters } from "../server/metrics/raft-meters.js";
import { RpcCounts } from "../server/metrics/rpc-counts.js";
import { PeerPort } from "../server/peer-port/peer-port.js";
import { peerRoutes } from "../server/peer-port/peer-routes.js";
import { rpcMethods } from "../server/rpc/methods.js";
import { createServices } from "../server/services/services.js";
import { MvccStore } from "../store/mvcc-store.js";
import { peerDialling, peerIdentity } from "../tls/peer-credentials.js";
import { clientIdentity, type ServerIdentity } from "../tls/server-identity.js";
import { WatchHub } from "../watch/watch-hub.js";
import { decideStart, firstMember } from "./decide-start.js";
import { clusterText } from "./identity.js";
import type { Start } from "./join.js";
import { LeaderClient } from "./leader-client.js";
import { LocalKeyValue } from "./local/local-key-value.js";
import { logOptions } from "./log-options.js";
import { MembershipStatus } from "./membership-status.js";
import type { MemberSettings } from "./options.js";
import { addressOf, resolveOptions, urlOf } from "./options.js";
import { PeerTransport } from "./peer-transport.js";
import { RunningMember } from "./store-member.js";
import { RemovalCheck } from "./tasks/removal-check.js";
import { startTasks } from "./tasks/start-tasks.js";
import type { MemberOptions, StoreMember } from "./types.js";

/** Allowance for the bytes that command encoding adds to a request. */
const COMMAND_OVERHEAD_BYTES = 64 * 1024;

/**
 * Starts a member: a single one, an initial member of a cluster, or one that joins a running
 * cluster. Resolves once it is listening. Use `ready()` to wait for a leader.
 *
 * @throws KvError `invalid-options`; `wrong-cluster` or `corrupt`, naming the file; `member-exists`
 * if the member has started before and lost its data; `unavailable` if an address is in use or the
 * directory is not writable
 *
 * @example
 * ```ts
 * const member = await startMember({
 *   name: "a",
 *   storage: { directory: "/var/lib/store" },
 *   listenClientUrls: ["http://127.0.0.1:2379"],
 * });
 * await member.ready();
 * await member.local.put("greeting", "ahoy");
 * ```
 */
export async function startMember(options: MemberOptions = {}): Promise<StoreMember> {
  warnOfUnknownOptions("startMember", options, MEMBER_OPTIONS);
  const settings = resolveOptions(options);
  const binding = new GrpcBinding(settings.limits, settings.clientKeepAlive);
  const status = new StatusPort();
  try {
    const { clientTls, listenClient, listenMetrics } = settings;
    const hosts = listenClient.map(({ host }) => host);
    const identity =
      clientTls === null ? null : await clientIdentity(clientTls, hosts, settings.selfSignedYears);
    identity?.reportReloadsTo(settings.onTaskOutcome);
    const clientUrls: string[] = [];
    for (const listener of listenClient) {
      const port = await binding.listen(listener, listener.secure ? identity : null);
      clientUrls.push(urlOf({ ...listener, port }));
    }
    for (const listener of listenMetrics) {
      await status.listen(listener, listener.secure ? identity : null).catch((error: unknown) => {
        throw cannotListen("metrics", addressOf(listener), error as Error);
      });
    }
    return await startGroup(settings, { binding, status }, clientUrls);
  } catch (error) {
    status.close();
    await binding.stop();
    throw startError(error);
  }
}

/**
 * Starts a single member and waits until it serves reads and writes. By default it is in memory and
 * listens on free loopback ports. See {@link startMember}.
 *
 * @example
 * ```ts
 * await using store = await startStore();
 * await store.local.put("greeting", "ahoy");
 * console.log(`etcdctl --endpoints ${store.clientUrls[0]} get greeting`);
 * ```
 */
export async function startStore(options: MemberOptions = {}): Promise<StoreMember> {
  const member = await startMember(options);
  await member.ready();
  return member;
}

async function startGroup(
  settings: MemberSettings,
  clientPorts: Pick<Ports, "binding" | "status">,
  boundClientUrls: readonly string[],
): Promise<StoreMember> {
  const onRefused = (error: Error): void => settings.onPeerRefused?.(error);
  const start = await decideStart(settings, (await peerSecurity(settings, settings.token)).tls);
  // After the first start, the token comes from the member's directory.
  const { identity, tls } = await peerSecurity(settings, start.identity.token);
  const { memberId, clusterId } = start.identity;
  const gate = settings.authorizer === null ? undefined : new ConnectionGate(settings.authorizer);
  const peers = new PeerPort({ identity, onRefused, gate });
  const metrics = new RaftMeters();
  const known: KnownMembers = { members: () => start.members ?? [] };
  // Each URL's scheme selects TLS or plaintext, so TLS can be enabled one member at a time. If all
  // members were switched at once, the old URLs cannot be updated without a quorum, so dialling
  // alternates between the two.
  const isMixed = settings.listenPeer.some(({ secure }) => secure);
  const usesPlaintext = (to: string | undefined, failures: number): boolean =>
    isPlainPeer(known.members(), to) && !(isMixed && failures % 2 === 1);
  const tlsTo = (to?: string, failures = 0): TlsOptions | undefined =>
    usesPlaintext(to, failures) ? undefined : tls?.();
  const { maxElectionStretch, electionMs } = settings;
  const dialling = {
    ...(maxElectionStretch > 1 && { keepaliveMs: Math.ceil(maxElectionStretch * electionMs) }),
    clusterId: clusterText(clusterId),
    id: memberId,
    listen: peers,
    ...(tls === null ? {} : { tls: tlsTo }),
    onRefused,
    metrics,
  };
  const transport = new PeerTransport(dialling, () => known.members());
  try {
    for (const listener of settings.listenPeer) await peers.listen(listener);
    await transport.bind();
    const listened = peers.addresses.map(urlOf);
    const attributes: MemberAttributes = {
      name: settings.name,
      peerUrls: settings.advertisePeerUrls ?? listened,
      clientUrls: settings.advertiseClientUrls ?? boundClientUrls,
      ...(settings.advertisePeerUrls === null ? { listened } : {}),
    };
    const ports = { ...clientPorts, transport, peers, peerTls: tls, metrics, known, gate };
    return await openMember(settings, start, attributes, ports);
  } catch (error) {
    await transport[Symbol.asyncDispose]();
    throw error;
  }
}

/** Returns the peer TLS server identity and dial options. Both are null for plaintext. */
async function peerSecurity(
  settings: MemberSettings,
  token: string,
): Promise<{ readonly identity: ServerIdentity | null; readonly tls: (() => TlsOptions) | null }> {
  const { peerTls } = settings;
  if (peerTls === null) return { identity: null, tls: null };
  const identity = await peerIdentity(peerTls, { ...settings, token });
  identity.reportReloadsTo(settings.onTaskOutcome);
  return { identity, tls: peerDialling(identity, peerTls) };
}

/** The known members. They come from the log once it is open. */
interface KnownMembers {
  members: () => readonly Member[];
}

/** A member's listeners and transport. */
interface Ports {
  readonly known: KnownMembers;
  readonly transport: PeerTransport;
  readonly peers: PeerPort;
  readonly binding: GrpcBinding;
  readonly status: StatusPort;
  /** TLS options for dialling other members; null for plaintext. */
  readonly peerTls: (() => TlsOptions) | null;
  readonly metrics: RaftMeters;
  readonly gate: ConnectionGate | undefined;
}

async function openMember(
  settings: MemberSettings,
  start: Start,
  attributes: MemberAttributes,
  { transport, peers, binding, status, peerTls, metrics, known, gate }: Ports,
): Promise<StoreMember> {
  const { limits, electionMs, memoryBytes } = settings;
  const { memberId, clusterId } = start.identity;
  const v2 = settings.enableV2 ? await import("../server/v2/v2-api.js") : null;
  const store = new MvccStore(memoryBytes === null ? {} : { memoryBytes });
  const hub = new WatchHub(store, { progressIntervalMs: settings.watchProgressMs });
  // etcd's rule: 2 s with its default timings.
  const minTtlSeconds = Math.ceil((1.5 * electionMs) / 1000);
  const lessor = new Lessor({
    store,
    now: leaseClock(() => performance.now()),
    minTtlSeconds,
    maxStretch: settings.maxElectionStretch,
  });
  // Open this first, so that nothing needs closing if it fails.
  const audit = settings.audit === null ? null : new AuditTrail(settings.audit);
  const group = await RaftGroup.open<Command, CommandResult>({
    id: memberId,
    clusterId: clusterText(clusterId),
    members: start.members ?? [firstMember(memberId, attributes)],
    join: start.join,
    ...logOptions(start.storage ?? settings.storage, settings),
    transport,
    stateMachine: store,
    codec: commandCodec,
    tickMs: settings.tickMs,
    electionTicks: settings.electionTicks,
    maxElectionStretch: settings.maxElectionStretch,
    maxCommandBytes: limits.maxRequestBytes + COMMAND_OVERHEAD_BYTES,
    requestTimeoutMs: limits.requestTimeoutMs,
    metrics,
  }).catch((error: unknown) => {
    audit?.close();
    throw error;
  });
  known.members = () => group.members();
  const id = publicId(memberId);
  const { tokens, version } = settings;
  const shared = { store, hub, lessor, log: group, limits, electionMs, tokens, version };
  const backend = new Backend({ clusterId, memberId: id, ...shared });
  backend.learnersServe = settings.learnersServe;
  backend.onTaskOutcome = settings.onTaskOutcome;
  gate?.attach(backend);
  group.on("members", () => gate?.recheck());
  const leaderClient = new LeaderClient(backend, peerTls);
  const authorizer = settings.authorizer ?? undefined;
  const services = createServices(backend, leaderClient, tokens, settings.bcryptCost, authorizer);
  const counts = new RpcCounts();
  const methods = rpcMethods(
    backend,
    services,
    (caller) => new LocalKeyValue(backend, services.kv, services.lease, caller),
    counts,
    audit,
    authorizer,
  );
  const connected = (): readonly number[] => transport.connected;
  const health = statusRoutes(backend, { rpc: counts, raft: metrics, connected });
  const v3Routes = httpRoutes(new Gateway(methods, limits), health);
  const routes = v2 === null ? v3Routes : new v2.V2Api(backend, methods).before(v3Routes);
  binding.serve(methods, withBrowserRules(routes, settings.browserRules), { gate, status: health });
  status.serve(health);
  peers.route(peerRoutes(backend, services));
  const removalCheck = new RemovalCheck(backend, peerTls);
  const tasks = [removalCheck, ...startTasks(backend, services, peerTls, settings)];
  if (v2 !== null) tasks.push(new v2.NodeExpiry(backend, services.kv));
  const parts = {
    group,
    backend,
    services,
    tasks,
    binding,
    status,
    audit,
    leaderClient,
    attributes,
    membershipStatus: new MembershipStatus(settings, start.identity),
    removalCheck,
  };
  return new RunningMember(parts);
}

/** Converts a startup error to a KvError. */
function startError(error: unknown): KvError {
  if (!RaftError.is(error)) return toKvError(error);
  const cause = { cause: error };
  switch (error.code) {
    case "corrupt":
      return new KvError("corrupt", error.message, cause);
    case "wrong-cluster":
      return new KvError("wrong-cluster", error.message, cause);
    default:
      return new KvError("unavailable", error.message, cause);
  }
}
