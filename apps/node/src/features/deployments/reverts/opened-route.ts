/** No automatic way back serves without protection what the failed version protects. */
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { ClusterRoutes, openings } from "../../ingress/index.js";
import type { Known, Version } from "./newer-data.js";

/** Each of these follows its view from then on, so a view gets only one. */
const routesByView = new WeakMap<ClusterView, ClusterRoutes>();

/** Describes a path, host name or port that these versions would open. Returns undefined if they open none. */
export function findOpenedRoute(
  earlier: readonly Version[],
  { view, models }: Known,
): string | undefined {
  const routes = routesByView.getOrInsertComputed(view, () => new ClusterRoutes(view, models));
  const files = earlier.map(({ unit, file }) => ({ name: unit, content: file.content }));
  const [first] = openings(view, routes, files, true);
  return first && `then ${first.message}`;
}

/** Says how to continue after a failure that was not rolled back because of a route. */
export function reopenHint(project: string): string {
  const rollback = `flotilla compose -p ${project} rollback --revert-protection`;
  return `to serve the previous version as it was, run ${rollback}`;
}
