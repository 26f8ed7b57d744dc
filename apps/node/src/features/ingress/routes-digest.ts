import { createHash } from "node:crypto";
import type { ClusterView } from "../../state/cluster-view.js";
import { type Route, routeName } from "./route-table.js";

/** Identifies the routes, and which of them have a certificate. A proxy reports the one that it has loaded. */
export function routesDigest(view: ClusterView, routes: readonly Route[]): string {
  const lines = routes.map(({ rule }) => {
    const isIssued = view.records.ingressCertificate.get(rule.host)?.value.issued !== undefined;
    return `${routeName(rule)} ${isIssued}`;
  });
  return createHash("sha256").update(lines.sort().join("\n")).digest("hex").slice(0, 16);
}
