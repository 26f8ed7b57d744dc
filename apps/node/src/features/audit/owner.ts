import type { ProjectResourceKind } from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Projects } from "../projects/index.js";

/** Returns the project that owns the target of a route. */
export type ProjectOf = (route: string, target: string) => string | undefined;

/** The kind of resource that a route's target names, by the first part of the route's path. */
const KINDS: ReadonlyMap<string, ProjectResourceKind> = new Map([
  ["units", "unit"],
  ["run", "unit"],
  ["rollouts", "unit"],
  ["restarts", "unit"],
  ["autoscalers", "unit"],
  ["volumes", "volume"],
  ["backups", "volume"],
  ["backup-dumps", "volume"],
  ["secrets", "secret"],
  ["configs", "config"],
  ["images", "image"],
  ["image-archive", "image"],
]);

/** Returns a {@link ProjectOf} that uses the cluster's records of owners. */
export function targetOwner(
  ownership: Pick<Projects["ownership"], "ownerOf" | "project">,
): ProjectOf {
  return (route, target) => {
    if (route.endsWith("/:path")) {
      const unit = /^\/units\/(.+)/.exec(target)?.[1];
      return unit && ownership.ownerOf("unit", unit);
    }
    const collection = route.split("/")[3] ?? "";
    const [name = "", ...others] = target.split(" ", 1).join().split(",");
    if (isOneOf(collection, ["projects", "deployments", "stores", "git"]))
      return ownership.project(name) && name;
    const kind = KINDS.get(collection);
    const owner = kind && name ? ownership.ownerOf(kind, name) : undefined;
    // The project's credentials can read the entry, and with it the names of all targets.
    return kind && others.every((one) => ownership.ownerOf(kind, one) === owner)
      ? owner
      : undefined;
  };
}

/** Returns the name of the credential or machine that a route's target identifies by its ID. */
export function targetName(view: ClusterView, route: string, id: string): string | undefined {
  const collection = route.split("/")[3];
  if (collection === "tokens") return view.tokens.get(id)?.value.name;
  if (collection === "certificates") return view.records.client.get(id)?.value.name;
  if (collection !== "machines" && collection !== "members") return undefined;
  return view.records.member.get(id)?.value.name;
}
