import type { CheckpointData, VolumeInfo } from "@flotilla/client";
import { NodeError } from "../../../../errors.js";
import { nameOfMachine } from "../../../../state/roster.js";
import {
  CHECKPOINT_CAPABILITY,
  canFreeze,
  DATA_CAPABILITY,
  DataMap,
  type Entry,
  MAP_CAPABILITY,
  type Part,
  stopsToSave,
} from "../../../data/index.js";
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

/** Adds names to a part's `covers`. A machine of an earlier release finds writers only by these. */
export function covering(part: Part, names: readonly string[], options: PlanOptions): Part {
  const mounts = hasCapability(part.machine, MAP_CAPABILITY, options)
    ? []
    : new DataMap(options).overlapping(part).filter(({ writable }) => writable);
  const all = [...(part.covers ?? []), ...names, ...mounts.map(({ source }) => source)];
  const covers = [...new Set(all)].filter((name) => name !== part.name && name !== "/");
  return covers.length > 0 ? { ...part, covers } : part;
}

/** Throws NodeError unless the machines of these parts can work on them now. */
export function requireMachines(parts: readonly Part[], verb: string, { view }: PlanOptions): void {
  for (const { name, machine } of parts) {
    const known = view.machines.get(machine)?.value;
    if (known?.capabilities?.includes(CHECKPOINT_CAPABILITY)) continue;
    const problem = known ? "whose flotillad is too old" : "which is down";
    const message = `cannot ${verb}: ${name} is on ${nameOfMachine(view, machine)}, ${problem}`;
    const hint = `nothing was changed; ${known ? "update" : "start"} that machine first`;
    throw new NodeError("project-conflict", message, { hint });
  }
}

/** Tells whether a machine can leave out a path inside a part, or take only that path. */
export function knowsInnerPaths(machine: string, options: PlanOptions): boolean {
  return hasCapability(machine, DATA_CAPABILITY, options);
}

/** Tells whether a machine is up and has a capability. */
export function hasCapability(machine: string, name: string, { view }: PlanOptions): boolean {
  return view.machines.get(machine)?.value.capabilities?.includes(name) === true;
}

/** Describes parts for a plan. `units` are those of their project, or none if nothing pauses. */
export function describeParts(
  parts: readonly Part[],
  units: readonly ProjectUnit[],
  options: PlanOptions,
): CheckpointData[] {
  const map = new DataMap(options);
  return parts.map((part) => {
    const { name, machine, path, method, pause } = part;
    const own = units.filter(
      ({ model, role, finished }) =>
        model && role !== "template" && !finished && map.writes(model, [part]),
    );
    const others = (units.length === 0 ? [] : map.overlapping(part))
      .filter(({ unit, writable }) => writable && !units.some(({ name }) => name === unit))
      .map(({ unit }) => (options.seesAll ? unit : "a unit outside the project"));
    return {
      name,
      machineName: nameOfMachine(options.view, machine),
      method,
      pause,
      ...(path && path !== name && { path }),
      ...(units.length > 0 &&
        pause === "stop" &&
        stopsToSave(options, part) && { stopsToSave: true }),
      writers: [...new Set([...own.map(({ service }) => service), ...others])],
    };
  });
}
