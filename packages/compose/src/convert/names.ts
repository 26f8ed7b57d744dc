import * as generated from "@flotilla/internal/compose";
import type { Project } from "../model/project.js";

/** The start of the names of all secrets and config files of a project. Projects have no dots. */
export function storedFilePrefix(project: string): string {
  return generated.storedFilePrefix(project);
}

/** Returns a service's unit name without its type: `shop-web@`, or `shop-web` if it is global. */
export function unitStem({ name, services }: Project, service: string): string {
  return `${name}-${service}${services[service]?.deploy?.mode === "global" ? "" : "@"}`;
}

/** The start of the names of the volumes that hold a project's pinned bind mounts. */
export function bindVolumePrefix(project: string): string {
  return generated.bindVolumePrefix(project);
}
