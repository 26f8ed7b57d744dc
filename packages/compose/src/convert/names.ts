import { createHash } from "node:crypto";
import * as generated from "@flotilla/internal/compose";
import type { Project } from "../model/project.js";

/** Leaves room for a suffix in names of at most 128 characters. */
const LABEL_MAX = 40;

/** The start of the names of all secrets and config files of a project. Projects have no dots. */
export function storedFilePrefix(project: string): string {
  return generated.storedFilePrefix(project);
}

/** Returns a service's unit name without its type: `shop-web@`, or `shop-web` if it is global. */
export function unitStem({ name, services }: Project, service: string): string {
  return `${name}-${service}${services[service]?.deploy?.mode === "global" ? "" : "@"}`;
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
  return generated.bindVolumePrefix(project);
}

/** Tells whether a volume holds one version of an upload that a project's services share. */
export function isSharedUploadVolume(project: string, volume: string): boolean {
  return generated.isSharedUploadVolume(project, volume);
}
