import { createHash } from "node:crypto";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { loginIdOf } from "./proxy/logins.js";
import type { Route } from "./route-table.js";

/** Identifies the routes, their users, and which have a certificate. A proxy reports what it has loaded. */
export function routesDigest(view: ClusterView, routes: readonly Route[]): string {
  const lines = routes.map(({ rule }) => {
    const isIssued = view.records.ingressCertificate.get(rule.host)?.value.issued !== undefined;
    return JSON.stringify([rule, isIssued, loginIdOf(view, rule)]);
  });
  return createHash("sha256").update(lines.sort().join("\n")).digest("hex").slice(0, 16);
}
