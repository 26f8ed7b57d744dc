import type { ProjectResourceKind } from "@flotilla/client";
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
    const [name = ""] = target.split(/[ ,]/);
    if (/^(projects|deployments)$/.test(collection)) return ownership.project(name) && name;
    const kind = KINDS.get(collection);
    return kind && name ? ownership.ownerOf(kind, name) : undefined;
  };
}
