import { counter, type Family, histogram, type Labels, one, type Sample } from "./format.js";
import type { Histogram } from "./histogram.js";
import type { RpcCounts } from "./rpc-counts.js";

/** Status names that etcd spells differently. */
const CODES: Readonly<Record<string, string>> = { Cancelled: "Canceled" };

/** Returns the client RPC metrics of a member or proxy. */
export function rpcMetrics(rpc: RpcCounts): Family[] {
  return [
    counter(
      "etcd_network_client_grpc_received_bytes_total",
      "Bytes received from clients.",
      one(rpc.receivedBytes),
    ),
    counter(
      "etcd_network_client_grpc_sent_bytes_total",
      "Bytes sent to clients.",
      one(rpc.sentBytes),
    ),
    counter("grpc_server_started_total", "RPCs started.", startedSamples(rpc)),
    histogram("grpc_server_handling_seconds", "RPC duration in seconds.", handling(rpc)),
    counter("grpc_server_handled_total", "RPCs completed, by status code.", handledSamples(rpc)),
  ];
}

function startedSamples(rpc: RpcCounts): Sample[] {
  return Array.from(rpc.starts(), ({ service, method, kind, count }): Sample => {
    return [{ grpc_method: method, grpc_service: service, grpc_type: kind }, count];
  });
}

function handling(rpc: RpcCounts): (readonly [Labels, Histogram])[] {
  return Array.from(rpc.times(), ({ service, method, kind, seconds }) => {
    return [{ grpc_method: method, grpc_service: service, grpc_type: kind }, seconds] as const;
  });
}

function handledSamples(rpc: RpcCounts): Sample[] {
  return Array.from(rpc, ({ service, method, kind, code, count }): Sample => {
    const grpc_code = CODES[code] ?? code;
    return [{ grpc_code, grpc_method: method, grpc_service: service, grpc_type: kind }, count];
  });
}
