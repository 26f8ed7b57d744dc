import { posix } from "node:path";
import { isDataPath } from "@flotilla/internal";
import { isUploadSource } from "@flotilla/internal/compose";
import { nameOfMachine } from "../../state/membership/roster.js";
import { DataMap, type DataRef, machineOfData, whyNotData } from "../data/index.js";
import { allModels } from "../volumes/index.js";
import type { Known, Omitted } from "./items.js";

const READ_ONLY = "containers only read it, and no mount gives it a backup method";
/** Containers read time zones, kernel modules and logs there. Every machine has its own. */
const SYSTEM = /^\/(?:boot|s?bin|lib(?:64)?|usr|var\/log|var\/lib\/(?:docker|dbus))(?:\/|$)/;

/** Lists the host paths that containers mount read-only, unless they are the system's or a part of `items`. */
export function readOnlyPaths(known: Known, items: readonly DataRef[]): Omitted[] {
  const map = new DataMap(known);
  const paths = new Map<string, Omitted>();
  for (const model of allModels(known)) {
    const unit = model.name.name;
    const machine = model.fleet.global ? "" : machineOfData(known.view, unit);
    if (machine === undefined) continue;
    for (const { source, writable } of map.declaredMounts(model)) {
      if (writable || !source.startsWith("/") || isUploadSource(source)) continue;
      const name = posix.resolve(source);
      if (!mayHaveData(name) || items.some((one) => map.contains(one, { name, machine }))) continue;
      const key = `${machine} ${name}`;
      const users = [...new Set([...(paths.get(key)?.users ?? []), unit])];
      const machineName = machine && nameOfMachine(known.view, machine);
      paths.set(key, { type: "path", name, machineName, users, reason: READ_ONLY });
    }
  }
  return [...paths.values()];
}

function mayHaveData(path: string): boolean {
  return isDataPath(path) && whyNotData(path) === undefined && !SYSTEM.test(path);
}
