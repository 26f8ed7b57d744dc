import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The name of the only `dashboardProxy` record. */
export const PROXY_RECORD = "cluster";

/** The record kinds of the dashboard. Its route through ingress is a unit instead. */
export const DASHBOARD_KINDS = {
  /** The user's own proxy. The fields are those of `PutDashboard`. */
  dashboardProxy: {
    folder: "dashboard-proxy",
    schema: fields({ host: v.string(), via: v.string() }),
    writer: "manager",
    followers: "managers",
  },
} as const;

/** Returns the user's own proxy, if the dashboard is exposed through one. */
export function ownProxyOf({ records }: ClusterView): Records["dashboardProxy"] | undefined {
  return records.dashboardProxy.get(PROXY_RECORD)?.value;
}

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof DASHBOARD_KINDS> {}
}
