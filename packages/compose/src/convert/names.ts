import { createHash } from "node:crypto";
import type { Project } from "../model/project.js";

/** Leaves room for a suffix in names of at most 128 characters. */
const LABEL_MAX = 40;

/** The start of the names of all secrets and config files of a project. Projects have no dots. */
export function storedFilePrefix(project: string): string {
  return `compose.${project}.`;
}

/** Returns a service's unit name without its type: `shop-web@`, or `shop-web` if it is global. */
export function unitStem({ name, services }: Project, service: string): string {
  return `${name}-${service}${services[service]?.deploy?.mode === "global" ? "" : "@"}`;
}

/**
 * Returns a service's Description=. It has the `container_name`, because every release lists a
 * unit's description and lets a limited caller set it.
 */
export function descriptionOf({ name, services }: Project, service: string): string {
  const named = services[service]?.container_name;
  return `Compose service ${service} of project ${name}${named ? `, named ${named}` : ""}`;
}

/** Removes the `container_name` from the description in a unit file. */
export function withoutContainerName(content: string): string {
  return content.replace(/^(Description=Compose service .*), named \S+$/m, "$1");
}

/** Reduces text to the characters of a name. A hash keeps different texts apart. */
export function labelOf(text: string): string {
  if (/^[A-Za-z0-9][\w.-]*$/.test(text) && text.length <= LABEL_MAX) return text;
  const readable = text.replace(/[^\w.]+/g, "-").slice(-LABEL_MAX);
  const hash = createHash("sha256").update(text).digest("hex").slice(0, 6);
  return `${readable}-${hash}`.replace(/^[_.-]+/, "");
}

/** The start of the names of the volumes that hold a project's pinned bind mounts. */
export function bindVolumePrefix(project: string): string {
  return `${project}.bind.`;
}

/** Tells whether a volume holds one version of an upload that a project's services share. */
export function isSharedUploadVolume(project: string, volume: string): boolean {
  return volume.startsWith(bindVolumePrefix(project)) && /\.v[0-9a-f]{16}$/.test(volume);
}
