import { X509Certificate } from "node:crypto";
import type { DescService } from "@bufbuild/protobuf";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KeyValueClient, KvError } from "@flotilla/kv-client";
import {
  Caller,
  electionPb as election,
  limitsPb,
  lockPb as lock,
  Namespace,
  rpcPb as pb,
  readPem,
  TIMER_MS_MAX,
} from "@flotilla/kv-client/internal";
import { PROXY_OPTIONS } from "../known-options.js";
import { addressOf, parseListener, resolveKeepAlive, urlOf } from "../member/options.js";
import { DEFAULT_LIMITS } from "../server/backend.js";
import { httpRoutes } from "../server/client-port/http-routes.js";
import { StatusPort } from "../server/client-port/status-port.js";
import { Gateway } from "../server/gateway/gateway.js";
import { cannotListen, GrpcBinding } from "../server/grpc/binding.js";
import { RpcCounts } from "../server/metrics/rpc-counts.js";
import type { RpcMethod } from "../server/rpc/rpc.js";
import { clientIdentity } from "../tls/server-identity.js";
import { memberListMethod } from "./member-list.js";
import { namespacedMethods } from "./namespaced-methods.js";
import { ProxyWatches } from "./proxy-watches.js";
import { Registration } from "./registration.js";
import { proxyStatusRoutes } from "./status-routes.js";
import type { ProxyOptions, StoreProxy } from "./types.js";
import { Upstream } from "./upstream.js";

const SERVICES: readonly DescService[] = [
  pb.KV,
  pb.Lease,
  pb.Cluster,
  pb.Maintenance,
  pb.Auth,
  lock.Lock,
  election.Election,
];
/** Timeout for a call including retries. The client's own deadline also applies. */
const TIMEOUT_MS = 10_000;

/**
 * Starts a stateless gRPC proxy for a cluster of this store or etcd. It forwards requests with each
 * client's credentials and coalesces watches on the same keys.
 *
 * @throws KvError `invalid-options`; `unavailable` naming the address in use
 *
 * @example
 * ```ts
 * await using proxy = await startProxy({ endpoints: ["http://10.0.0.1:2379"] });
 * console.log(`etcdctl --endpoints=${proxy.url} get greeting`);
 * ```
 */
export async function startProxy(options: ProxyOptions): Promise<StoreProxy> {
  warnOfUnknownOptions("startProxy", options, PROXY_OPTIONS);
  const { endpoints, tls, namespace = "", resolver, onTaskOutcome } = options;
  if (tls?.certFile !== undefined) checkNameless(tls.certFile);
  const limits = {
    ...DEFAULT_LIMITS,
    maxRequestBytes: options.maxRequestBytes ?? DEFAULT_LIMITS.maxRequestBytes,
    maxConcurrentStreams: options.maxConcurrentStreams ?? null,
  };
  const { listenTls, listenUrl = `http${listenTls === undefined ? "" : "s"}://127.0.0.1:0` } =
    options;
  const listener = parseListener(listenUrl);
  const statusListeners = (options.metricsUrls ?? []).map(parseListener);
  if (listenTls === undefined && [listener, ...statusListeners].some(({ secure }) => secure)) {
    throw new KvError(
      "invalid-options",
      "listening on an https URL requires a certificate (listenTls)",
    );
  }
  const keepAlive = resolveKeepAlive(options.clientKeepAlive);
  const identity =
    listenTls === undefined
      ? null
      : await clientIdentity(listenTls, [listener.host], options.selfSignedYears ?? 1);
  const caller = new Caller(endpoints, { timeoutMs: TIMEOUT_MS, tls, requireLeader: false });
  const watches = new ProxyWatches(caller, namespace, limits);
  const binding = new GrpcBinding(limits, keepAlive);
  const status = new StatusPort();
  try {
    const port = await binding.listen(listener, listener.secure ? identity : null);
    const url = urlOf({ ...listener, port });
    const metricsUrls: string[] = [];
    for (const place of statusListeners) {
      const taken = await status.listen(place, place.secure ? identity : null).catch((error) => {
        throw cannotListen("metrics", addressOf(place), error as Error);
      });
      metricsUrls.push(urlOf({ ...place, port: taken }));
    }
    const kv = new KeyValueClient(caller);
    const methods = methodsOf(new Upstream(caller), kv, options);
    const counts = new RpcCounts();
    const all = [...methods, watches.method].map((method) => counts.counted(method));
    const routes = proxyStatusRoutes(kv, counts, endpoints, tls);
    binding.serve(all, httpRoutes(new Gateway(all, limits), routes), { status: routes });
    status.serve(routes);
    const address = options.advertiseClientUrl ?? url;
    const registration =
      resolver === undefined ? null : new Registration(kv, { ...resolver, address, onTaskOutcome });
    const { syncMembersMs } = options;
    // If no member responds, the current endpoints are kept.
    const sync = (): void => void kv.syncMembers().catch(() => {});
    const syncing =
      syncMembersMs === undefined
        ? undefined
        : setInterval(sync, Math.min(syncMembersMs, TIMER_MS_MAX)).unref();
    const stop = async (): Promise<void> => {
      clearInterval(syncing);
      await registration?.close();
      watches.close();
      status.close();
      await binding.stop();
      caller.close();
    };
    return { url, metricsUrls, stop, [Symbol.asyncDispose]: stop };
  } catch (error) {
    caller.close();
    status.close();
    await binding.stop();
    throw error;
  }
}

/** Returns the proxied methods. A later entry replaces a pass-through one with the same path. */
function methodsOf(
  upstream: Upstream,
  kv: KeyValueClient,
  options: ProxyOptions,
): readonly RpcMethod[] {
  const { namespace = "", advertiseClientUrl } = options;
  // Prefix limits concern the whole store, so a namespaced proxy does not expose them.
  const services = namespace === "" ? [...SERVICES, limitsPb.Limits] : SERVICES;
  const passed = services.flatMap((service) =>
    service.methods
      .filter(({ name }) => namespace === "" || name !== "RangeStream")
      .map((method): RpcMethod => {
        const path = `/${service.typeName}/${method.name}`;
        if (method.methodKind === "unary") {
          return {
            kind: "unary",
            path,
            handle: (bytes, call) => upstream.unary(path, bytes, call),
          };
        }
        if (method.methodKind === "server_streaming") {
          return {
            kind: "server-stream",
            path,
            handle: (bytes, call) => upstream.receive(path, bytes, call),
          };
        }
        return { kind: "bidi", path, open: (stream) => upstream.relay(path, stream) };
      }),
  );
  return [
    ...passed,
    ...(namespace === "" ? [] : namespacedMethods(upstream, new Namespace(namespace))),
    ...(advertiseClientUrl === undefined
      ? []
      : [memberListMethod({ ...options, advertiseClientUrl }, kv)]),
  ];
}

function checkNameless(certFile: string): void {
  const name = /^CN=(.+)$/m.exec(new X509Certificate(readPem(certFile)).subject ?? "")?.[1];
  if (name === undefined) return;
  const why = "every client of the proxy would be authenticated as that user";
  throw new KvError("invalid-options", `cert has non empty Common Name (${name}): ${why}`);
}
