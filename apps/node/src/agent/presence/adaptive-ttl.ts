import { availableParallelism, loadavg } from "node:os";
import { clusterSize } from "../../state/membership/cluster-size.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { ResizableLeases } from "../../store/resizable-leases.js";
import type { AdaptiveTtl } from "./lease-sizing.js";

/** Connects a TTL that adapts to the cluster's view and to this host. */
export function adaptiveTtl(
  maxSeconds: number,
  leases: ResizableLeases,
  view: ClusterView,
): AdaptiveTtl {
  const cores = availableParallelism();
  return {
    maxSeconds,
    leases,
    clusterSize: () => clusterSize(view),
    machines: () => view.machines,
    loadPerCore: () => (loadavg()[0] ?? 0) / cores,
  };
}
