import { dependencyOrder } from "../dependency-order.js";
import type { KeyPath, Project } from "../model/project.js";
import type { Mount } from "../model/service.js";
import type { Report } from "./report.js";

/** Each service's mounts, with their keys relative to the service. */
export type ServiceMounts = ReadonlyMap<string, readonly (readonly [Mount, KeyPath])[]>;

/** Returns each service's own mounts, and those of `volumes_from` that they do not cover. */
export function serviceMounts(project: Project, report: Report): ServiceMounts {
  const all = new Map<string, [Mount, KeyPath][]>();
  // `volumes_from` implies a dependency, so a lender comes first.
  for (const name of dependencyOrder(project)) {
    const { volumes = [], volumes_from: sources = [] } = project.services[name]!;
    const mounts = new Map<string, [Mount, KeyPath]>();
    for (const [index, entry] of sources.entries()) {
      const [other = "", access] = entry.split(":");
      const path = ["volumes_from", index];
      const inherited = (all.get(other) ?? []).filter(([{ type }]) => type !== "tmpfs");
      if (
        other === "container" ||
        inherited.length === 0 ||
        inherited.some(([{ source }]) => !source)
      ) {
        const message = "only a service's named volumes and bind mounts can be shared";
        report.refuse(
          ["services", name, ...path],
          message,
          "mount a named volume in both services",
        );
      }
      for (const [mount] of inherited) {
        mounts.set(mount.target, [access === "ro" ? { ...mount, read_only: true } : mount, path]);
      }
    }
    for (const [index, mount] of volumes.entries()) {
      mounts.set(mount.target, [mount, ["volumes", index]]);
    }
    all.set(name, [...mounts.values()]);
  }
  return all;
}
