import type { UnitModel } from "@flotilla/units";
import { modelOf } from "../../../state/placement/ties.js";
import { DataMap, type DataRef } from "../../data/index.js";
import { declarationOf, settingsOf } from "../../projects/index.js";
import { allModels, destinationOf, writtenUploads } from "../../volumes/index.js";
import type { ProjectUnit } from "../plan/project-reader.js";
import { type Left, type PlanOptions, selectData } from "./plan/select-data.js";

/** A project's units and data as they are now. */
export interface ProjectData {
  readonly units: readonly ProjectUnit[];
  /** The data that a checkpoint would hold. */
  readonly kept: readonly DataRef[];
  /** The data that it would leave out. */
  readonly omitted: readonly DataRef[];
  /** The part of `kept` that units outside the project can write to as well. */
  readonly shared: readonly DataRef[];
  readonly map: Pick<DataMap, "writes">;
  /** The cluster's other units. */
  readonly outside: readonly UnitModel[];
}

/** Reads what a checkpoint of a project would hold under its stored policy. */
export function projectData(project: string, options: PlanOptions): ProjectData {
  const policy = settingsOf(declarationOf(project, options).applied).checkpoints;
  const { parts, omitted, writers } = selectData(project, policy, options);
  const units = options.reader.units(project);
  const own = new Set(units.map(({ name }) => name));
  const map = new DataMap(options);
  // An upload is often writable by accident, so it counts only once a container has written to it.
  const written = writtenUploads(options.view);
  const isWritten = ({ name, users = [] }: Left): boolean =>
    written.some((copy) => {
      const model = users.includes(copy.unit) && modelOf(copy.unit, options.view, options.models);
      const destination = model && destinationOf(copy, model);
      return destination && name.endsWith(`:${destination}`);
    });
  const lacking = omitted.filter((data) => data.type !== "upload" || isWritten(data));
  // Each container has its own copy of an upload, so it has no single place.
  const places = lacking.flatMap(({ name, users = [], ...place }): DataRef[] =>
    place.type === "upload"
      ? users.map((unit) => ({ name, owner: { unit, destination: "" } }))
      : [{ name, ...place }],
  );
  // Only the map knows of a mounted directory that was renamed, and only `writers` of a project that is down.
  const isShared = (part: DataRef): boolean =>
    writers.of(part).length > 0 ||
    map.overlapping(part).some(({ unit, writable }) => writable && !own.has(unit));
  return {
    units,
    kept: parts,
    omitted: places,
    map,
    shared: parts.filter(isShared),
    outside: allModels(options).filter(({ name }) => !own.has(name.name)),
  };
}
