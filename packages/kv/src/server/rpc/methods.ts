import { KvError } from "@flotilla/kv-client";
import { HAS_LEADER } from "@flotilla/kv-client/internal";
import { methodCheck } from "../../access/methods.js";
import type { Authorizer } from "../../access/types.js";
import type { AuditTrail } from "../../audit/audit-trail.js";
import { type Backend, toKvError } from "../backend.js";
import type { RpcCounts } from "../metrics/rpc-counts.js";
import type { Services } from "../services/services.js";
import { clusterMethods, maintenanceMethods } from "./admin.js";
import { authMethods } from "./auth.js";
import { electionMethods } from "./election.js";
import { HEALTH_METHODS } from "./health.js";
import { kvMethods } from "./kv.js";
import { leaseMethods } from "./lease.js";
import { limitMethods } from "./limits.js";
import { lockMethods } from "./lock.js";
import type { StoreFor } from "./queue-entry.js";
import type { RpcCall, RpcMethod } from "./rpc.js";
import { keepAliveMethod, watchMethod } from "./streams.js";

/** Returns all of a member's RPC methods, for a binding to serve. */
export function rpcMethods(
  backend: Backend,
  services: Services,
  storeFor: StoreFor,
  counts: RpcCounts,
  audit: AuditTrail | null,
  authorizer?: Authorizer,
): readonly RpcMethod[] {
  const methods = [
    ...kvMethods(backend, services.kv),
    watchMethod(backend, audit),
    ...leaseMethods(backend, services.lease),
    keepAliveMethod(backend, services.lease),
    ...clusterMethods(backend, services.cluster),
    ...maintenanceMethods(backend, services.maintenance),
    ...authMethods(backend, services.auth),
    ...limitMethods(backend, services.limits),
    ...lockMethods(backend, storeFor),
    ...electionMethods(backend, storeFor),
  ]
    .map((method) => requireLeader(backend, requireVoter(backend, method)))
    .map((method) => counts.counted(authorizer ? requirePolicy(method) : method))
    .map((method) => reportSnapshots(method, authorizer))
    .map((method) => audit?.audited(method, backend.guard) ?? method);
  return [...methods, ...HEALTH_METHODS.map((method) => counts.counted(method))];
}

/** Reports the calls of the snapshot method to the authorizer. Other methods are unchanged. */
function reportSnapshots(method: RpcMethod, authorizer: Authorizer | undefined): RpcMethod {
  if (method.kind !== "server-stream" || !method.path.endsWith("/Snapshot")) return method;
  return {
    ...method,
    handle: async function* (request, call) {
      const end = authorizer?.onSnapshot?.(call.address);
      let failure: KvError | undefined = new KvError("cancelled", "the client stopped reading");
      try {
        yield* method.handle(request, call);
        failure = undefined;
      } catch (error) {
        failure = toKvError(error);
        throw error;
      } finally {
        end?.(failure);
      }
    },
  };
}

/** Methods that a learner serves, as in etcd. Range itself rejects non-serializable reads. */
const LEARNER_PATHS: ReadonlySet<string> = new Set([
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Snapshot",
  "/etcdserverpb.KV/Range",
]);

/** Wraps a method so that `check` runs before each call. */
function withCheck(method: RpcMethod, check: (call: RpcCall) => void): RpcMethod {
  if (method.kind === "unary") {
    return {
      ...method,
      handle: (request, call) => {
        check(call);
        return method.handle(request, call);
      },
    };
  }
  if (method.kind === "server-stream") {
    return {
      ...method,
      handle: (request, call) => {
        check(call);
        return method.handle(request, call);
      },
    };
  }
  return {
    ...method,
    open: (stream) => {
      check(stream);
      return method.open(stream);
    },
  };
}

/** Refuses callers whose policy does not include the method. */
function requirePolicy(method: RpcMethod): RpcMethod {
  const check = methodCheck(method.path);
  return withCheck(method, ({ policy }) => {
    if (policy !== undefined) check(policy);
  });
}

/** Refuses clients of a learner. */
function requireVoter(backend: Backend, method: RpcMethod): RpcMethod {
  if (LEARNER_PATHS.has(method.path)) return method;
  return withCheck(method, () => backend.checkNotLearner());
}

/** For callers that require a leader, rejects calls and ends streams while there is none. */
function requireLeader({ leadership }: Backend, method: RpcMethod): RpcMethod {
  const asks = (call: RpcCall): boolean => call.metadata(HAS_LEADER) === "true";
  if (method.kind === "unary" || method.kind === "server-stream") {
    return withCheck(method, (call) => {
      // This runs for every request, so read the metadata only if there is no leader.
      if (leadership.leader === 0 && asks(call)) leadership.check();
    });
  }
  return {
    ...method,
    open: (stream) => {
      if (!asks(stream)) return method.open(stream);
      leadership.check();
      const handler = method.open(stream);
      leadership.add(stream);
      return {
        message: (bytes) => handler.message(bytes),
        drained: () => handler.drained(),
        halfClosed: () => handler.halfClosed(),
        closed: () => {
          leadership.remove(stream);
          handler.closed();
        },
      };
    },
  };
}
