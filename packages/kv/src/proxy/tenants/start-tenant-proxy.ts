import type { Socket } from "node:net";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { KeyValueClient, KvError } from "@flotilla/kv-client";
import { Caller, rpcPb as pb } from "@flotilla/kv-client/internal";
import { ConnectionGate } from "../../access/connection-gate.js";
import { API_VERSION, clusterVersion } from "../../api/version.js";
import { TENANT_PROXY_OPTIONS } from "../../known-options.js";
import { parseListener, urlOf } from "../../member/options.js";
import { DEFAULT_LIMITS } from "../../server/backend.js";
import { httpRoutes } from "../../server/client-port/http-routes.js";
import { jsonResponse, type StatusHandler } from "../../server/client-port/status-handler.js";
import { Gateway } from "../../server/gateway/gateway.js";
import { GrpcBinding } from "../../server/grpc/binding.js";
import { unary } from "../../server/rpc/messages.js";
import type { RpcCall, RpcMethod } from "../../server/rpc/rpc.js";
import { memberListMethod } from "../member-list.js";
import { logIn, tenantOf } from "./credentials.js";
import { REQUEST_BYTES_MAX } from "./request-cost.js";
import { TENANT_PATHS, Tenant } from "./tenant.js";
import type { TenantProxy, TenantProxyOptions } from "./types.js";

/** The deadline of a call to the store, including retries. */
const TIMEOUT_MS = 5_000;
const CLIENT_CONNECTIONS_MAX = 128;
const LIMITS = { ...DEFAULT_LIMITS, maxRequestBytes: REQUEST_BYTES_MAX, maxConcurrentStreams: 256 };

/**
 * Starts an etcd endpoint (gRPC and JSON) at which each tenant sees only its own keys and leases, at a
 * limited rate. A tenant logs in as an etcd user with {@link tenantPassword}. Only the methods for keys,
 * watches and leases reach the store. Set each tenant's quota with the store's prefix limits.
 *
 * @throws KvError `invalid-options`; `unavailable` naming the address in use
 *
 * @example
 * ```ts
 * await using proxy = await startTenantProxy({ endpoints, prefix: "/tenants/", secret });
 * const auth = { username: "shop", password: tenantPassword(secret, "shop") };
 * await using kv = connect({ endpoints: [proxy.url], auth });
 * ```
 */
export async function startTenantProxy(options: TenantProxyOptions): Promise<TenantProxy> {
  warnOfUnknownOptions("startTenantProxy", options, TENANT_PROXY_OPTIONS);
  const { endpoints, tls, prefix, secret, listenUrl = "http://127.0.0.1:0" } = options;
  const listener = parseListener(listenUrl);
  const caller = new Caller(endpoints, { timeoutMs: TIMEOUT_MS, tls, requireLeader: false });
  const binding = new GrpcBinding(LIMITS);
  const tenants = new Map<string, Tenant>();
  const stop = async (): Promise<void> => {
    await binding.stop();
    for (const tenant of tenants.values()) tenant.close();
    caller.close();
  };
  const port = await binding.listen(listener).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const url = urlOf({ ...listener, port });
  const tenant = (call: RpcCall): Tenant => {
    const name = tenantOf(secret, call);
    return tenants.getOrInsertComputed(name, () => new Tenant(caller, `${prefix}${name}/`, LIMITS));
  };
  const methods = [
    ...tenantMethods(tenant),
    ...anonymousMethods(secret),
    memberListMethod({ endpoints, advertiseClientUrl: url }, new KeyValueClient(caller)),
  ];
  const http = httpRoutes(new Gateway(methods, LIMITS), versionRoute);
  binding.serve(methods, http, { gate: connectionLimit(), status: versionRoute });
  const setEndpoints = (urls: readonly string[]): void => caller.endpoints.replace(urls);
  return { url, setEndpoints, stop, [Symbol.asyncDispose]: stop };
}

function tenantMethods(tenant: (call: RpcCall) => Tenant): RpcMethod[] {
  return [
    ...TENANT_PATHS.map(
      (path): RpcMethod => ({
        kind: "unary",
        path,
        handle: async (bytes, call) => await tenant(call).unary(path, bytes, call),
      }),
    ),
    {
      kind: "bidi",
      path: "/etcdserverpb.Watch/Watch",
      open: (stream) => tenant(stream).watch(stream),
    },
    {
      kind: "bidi",
      path: "/etcdserverpb.Lease/LeaseKeepAlive",
      open: (stream) => tenant(stream).keepAlive(stream),
    },
  ];
}

/** The methods that need no login. They never reach the store. */
function anonymousMethods(secret: string): RpcMethod[] {
  return [
    unary(
      "/etcdserverpb.Auth/Authenticate",
      pb.AuthenticateRequestSchema,
      pb.AuthenticateResponseSchema,
      async ({ name, password }) => ({ header: {}, token: logIn(secret, name, password) }),
    ),
    unary(
      "/etcdserverpb.Maintenance/Status",
      pb.StatusRequestSchema,
      pb.StatusResponseSchema,
      async () => ({ header: {}, version: API_VERSION }),
    ),
  ];
}

const versionRoute: StatusHandler = async (_method, { pathname }) =>
  pathname === "/version"
    ? jsonResponse(200, { etcdserver: API_VERSION, etcdcluster: clusterVersion(API_VERSION) })
    : jsonResponse(404, { error: `not found: ${pathname}` });

/** Keeps a client that leaks connections from using up those of the other tenants. */
function connectionLimit(): ConnectionGate {
  const open = new Map<string, Set<Socket>>();
  return new ConnectionGate({
    async identify({ socket }) {
      const address = socket.remoteAddress ?? "";
      const sockets = open.get(address) ?? new Set();
      if (sockets.size >= CLIENT_CONNECTIONS_MAX) throw new KvError("too-many-requests");
      open.set(address, sockets.add(socket));
      socket.once(
        "close",
        () => sockets.delete(socket) && sockets.size === 0 && open.delete(address),
      );
      return () => "full";
    },
  });
}
