import type { Registry } from "prom-client";
import type { NodeGauges } from "./node-metrics.js";

/**
 * Returns a function that renders the metrics. Collection starts with its first call, because measuring
 * event loop delay wakes the process 100 times a second.
 */
export function lazyMetrics(gauges: NodeGauges): () => Promise<string> {
  let registry: Promise<Registry> | undefined;
  return async () => {
    registry ??= import("./node-metrics.js").then(({ nodeMetrics }) => nodeMetrics(gauges));
    return (await registry).metrics();
  };
}
