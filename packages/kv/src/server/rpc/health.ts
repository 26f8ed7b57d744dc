import { once } from "node:events";
import { KvError } from "@flotilla/kv-client";
import { healthPb as pb } from "@flotilla/kv-client/internal";
import { readMessage, unary, writeMessage } from "./messages.js";
import type { RpcMethod } from "./rpc.js";

const { SERVING, SERVICE_UNKNOWN } = pb.HealthCheckResponse_ServingStatus;
const at = (method: string): string => `/grpc.health.v1.Health/${method}`;
/** As in etcd, only the whole server (the empty service name) is known. */
const isKnown = ({ service }: pb.HealthCheckRequest): boolean => service === "";

/**
 * gRPC's health service, for load balancers and `grpc_health_probe`. It always reports SERVING. Use
 * `/health` to check for a quorum.
 */
export const HEALTH_METHODS: readonly RpcMethod[] = [
  unary(at("Check"), pb.HealthCheckRequestSchema, pb.HealthCheckResponseSchema, async (q) => {
    if (!isKnown(q)) throw new KvError("unknown-service");
    return { status: SERVING };
  }),
  {
    kind: "server-stream",
    path: at("Watch"),
    handle: async function* (bytes, { signal }) {
      const request = readMessage(pb.HealthCheckRequestSchema, bytes);
      const status = isKnown(request) ? SERVING : SERVICE_UNKNOWN;
      yield writeMessage(pb.HealthCheckResponseSchema, { status });
      // The status never changes while the server runs.
      if (!signal.aborted) await once(signal, "abort");
    },
  },
];
