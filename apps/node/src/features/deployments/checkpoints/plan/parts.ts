import type { CheckpointData, VolumeInfo } from "@flotilla/client";
import { NodeError } from "../../../../errors.js";
import { nameOfMachine } from "../../../../state/membership/roster.js";
import { canFreeze, DataMap, type Entry, type Part, planPause } from "../../../data/index.js";
import type { ProjectUnit } from "../../plan/project-reader.js";
import type { PlanOptions } from "./select-data.js";

type Stored = Pick<Entry, "name" | "machine" | "id" | "path" | "owner" | "snapshots">;

/** Returns the part for a volume's copy or a path. With `freezes`, writers freeze even while files are copied. */
export function partOf(data: Stored, freezes: boolean, options: PlanOptions): Part {
  const { name, id, machine, owner, snapshots = false } = data;
  const path = id === undefined ? name : data.path;
  return {
    name,
    machine,
    method: snapshots ? "snapshot" : "copy",
    pause: (snapshots || freezes) && canFreeze(options.view, machine) ? "freeze" : "stop",
    ...(id !== undefined && { id }),
    ...(path && { path }),
    ...(owner && { owner }),
  };
}

/** Returns the part for a volume that is listed. */
export function partOfVolume(volume: VolumeInfo, options: PlanOptions): Part {
  const { anonymous, units, destination = "" } = volume;
  const owner = anonymous && { owner: { unit: units[0] ?? "", destination } };
  return partOf({ ...volume, ...owner }, false, options);
}

/** Adds the names of volumes and paths to a part's `covers`. */
export function covering(part: Part, names: readonly string[]): Part {
  const all = [...(part.covers ?? []), ...names];
  const covers = [...new Set(all)].filter((name) => name !== part.name && name !== "/");
  return covers.length > 0 ? { ...part, covers } : part;
}

/** Throws NodeError unless the machines of these parts can work on them now. */
export function requireMachines(
  parts: readonly Part[],
  verb: string,
  { view }: PlanOptions,
  remedy = "start that machine first",
): void {
  const unreachable = parts.find((part) => !view.machines.has(part.machine));
  if (unreachable === undefined) return;

  const { name, machine } = unreachable;
  const message = `cannot ${verb}: ${name} is on ${nameOfMachine(view, machine)}, which is down`;
  const hint = `nothing was changed; ${remedy}`;
  throw new NodeError("project-conflict", message, { hint });
}

/** Describes parts for a plan. `units` are those of their project, or none if nothing pauses. */
export function describeParts(
  parts: readonly Part[],
  units: readonly ProjectUnit[],
  options: PlanOptions,
): CheckpointData[] {
  const map = new DataMap(options);
  const launched = units.filter(
    ({ role, desired, finished }) => role !== "template" && desired === "launched" && !finished,
  );
  return parts.map((part) => {
    const { name, machine, path, method, pause } = part;
    const own = launched.filter(({ model }) => model && map.writes(model, [part]));
    const others = (units.length === 0 ? [] : map.overlapping(part))
      .filter(({ unit, writable }) => writable && !units.some(({ name }) => name === unit))
      .map(({ unit }) => (options.seesAll ? unit : "a container outside the project"));
    return {
      name,
      machineName: nameOfMachine(options.view, machine),
      method,
      pause,
      ...(path && path !== name && { path }),
      ...(units.length > 0 &&
        pause === "stop" &&
        planPause(options, part, false).reason === "unsaved-keys" && { stopsToSave: true }),
      writers: [...new Set([...own.map(({ service }) => service), ...others])],
    };
  });
}
