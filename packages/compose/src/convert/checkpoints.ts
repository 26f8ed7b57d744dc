import { posix } from "node:path";
import { resolve } from "../local-path.js";
import type { KeyPath, Project } from "../model/project.js";
import type { BindPlan } from "../mounts/types.js";
import type { Report } from "./report.js";
import type { Conversion } from "./types.js";

const KEEP_MAX = 10;

/**
 * Reads the top-level `x-flotilla.checkpoints`, and `x-flotilla.checkpoint` of volumes and mounts. They
 * are settings of the project, so they change no unit.
 */
export function readCheckpoints(
  project: Project,
  binds: ReadonlyMap<string, BindPlan>,
  report: Report,
): Conversion["checkpoints"] {
  const setting = (section: unknown, key: string): string | undefined => {
    const value = (section as Record<string, unknown> | null | undefined)?.[key] ?? undefined;
    return value === undefined ? value : `${value}`;
  };
  const exclude: string[] = [];
  const include: string[] = [];
  const listFor = (section: unknown, path: KeyPath): string[] | undefined => {
    const value = setting(section, "checkpoint");
    if (value === undefined) return undefined;
    if (!/^(true|false)$/.test(value))
      report.refuse([...path, "x-flotilla", "checkpoint"], "expected true or false");
    return value === "false" ? exclude : include;
  };
  for (const [key, volume] of Object.entries(project.volumes)) {
    listFor(volume["x-flotilla"], ["volumes", key])?.push(volume.name);
  }
  for (const [name, { volumes = [] }] of Object.entries(project.services)) {
    for (const [
      index,
      { type, source, volume: options, "x-flotilla": section },
    ] of volumes.entries()) {
      const path = ["services", name, "volumes", index];
      const list = listFor(section, path);
      if (list === undefined) continue;
      if (source === undefined) {
        // No other project can mount an anonymous volume, so it is included anyway.
        if (list === include) continue;
        report.refuse(
          [...path, "x-flotilla"],
          "this mount has no name to leave out",
          "use a named volume",
        );
      } else if (type === "bind") {
        const local = resolve(source);
        const { volume, subpath } = binds.get(local) ?? {};
        list.push(local, volume ? partOf(volume, subpath) : local);
      } else list.push(partOf(project.volumes[source]?.name ?? source, options?.subpath));
    }
  }
  const given = setting(project["x-flotilla"], "checkpoints");
  const keep = /^\d+$/.test(given ?? "0") ? Number(given ?? 0) : Infinity;
  if (keep > KEEP_MAX) {
    report.refuse(
      ["x-flotilla", "checkpoints"],
      `expected the number of checkpoints to keep, from 0 to ${KEEP_MAX}`,
    );
  }
  return {
    ...(keep > 0 && { keep }),
    ...(keep === 0 && given !== undefined && { onRequest: true }),
    exclude: [...new Set(exclude)].sort(),
    ...(include.length > 0 && { include: [...new Set(include)].sort() }),
  };
}

function partOf(volume: string, subpath = ""): string {
  return posix.join(volume, subpath).replace(/\/$/, "");
}
