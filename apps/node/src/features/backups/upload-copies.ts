import { posix } from "node:path";
import { isUploadSource } from "@flotilla/internal/compose";
import type { Use } from "../data/index.js";
import type { Item } from "./items.js";

/**
 * Replaces each writable upload with its containers' copies, which are paths of their machines. They are read
 * without a pause.
 */
export function withUploadCopies(uses: readonly Use[]): Use[] {
  const keyOf = ({ project, name }: Use): string => `${project} ${name}`;
  const saved = new Set(uses.filter(({ copy }) => copy !== undefined).map(keyOf));
  return uses.flatMap((use): Use | [] => {
    if (use.type !== "upload" || !saved.has(keyOf(use))) return use;
    if (use.copy === undefined) return [];

    // The directory around the copy has what a restored one needs for the next version.
    const { unit, project, machine } = use;
    const path = { type: "path", name: posix.dirname(use.copy), machine, project } as const;
    return { ...path, ...(unit && { unit }), writable: true, backup: { method: "live" } };
  });
}

/** Tells whether an item is a container's copy of an upload. One without writes is skipped. */
export function isUploadCopy({ type, name }: Pick<Item, "type" | "name">): boolean {
  return type === "path" && isUploadSource(name);
}
