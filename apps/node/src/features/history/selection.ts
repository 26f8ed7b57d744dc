import type { HistorySeries } from "@flotilla/client";
import * as v from "valibot";
import { inNamespace } from "../projects/index.js";
import type { Subject } from "./sample.js";

/** The most steps in a response. */
export const STEPS_MAX = 361;

/** What a manager asks of each machine. Workers know no projects, so it describes the project. */
export interface Selection {
  readonly since: number;
  readonly stepMs: number;
  readonly steps: number;
  /** Include the machine's totals. */
  readonly totals: boolean;
  /** Include units. The other fields narrow them down. */
  readonly units: boolean;
  readonly project?: ProjectIdentity | undefined;
  readonly service?: string | undefined;
  readonly unit?: string | undefined;
}

/** One project, as opposed to an earlier one of the same name. */
export interface ProjectIdentity {
  readonly name: string;
  /** The store revision that created it, and the time. */
  readonly created: number;
  readonly createdAt: number;
  /** The units that it owns now, each with the revision that created it. */
  readonly units: readonly (readonly [string, number])[];
}

const whole = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

export const SelectionSchema: v.GenericSchema<Selection> = v.object({
  since: whole,
  stepMs: v.pipe(whole, v.minValue(1)),
  steps: v.pipe(whole, v.maxValue(STEPS_MAX)),
  totals: v.boolean(),
  units: v.boolean(),
  project: v.optional(
    v.object({
      name: v.string(),
      created: whole,
      createdAt: v.number(),
      units: v.array(v.tuple([v.string(), whole])),
    }),
  ),
  service: v.optional(v.string()),
  unit: v.optional(v.string()),
});

/** The name of a series. */
export type SeriesName = Pick<HistorySeries, "type" | "name" | "project">;

/** Returns a function that names the series to which a subject adds, if it is selected. */
export function seriesNamer(
  selection: Selection,
  machine: string,
): (subject: Subject) => SeriesName | undefined {
  const { project: wanted } = selection;
  const owned = new Map(wanted?.units);
  // A project cannot be removed while it has units, so those of its namesakes were created before it.
  const isOwn = ({ unit, created, project }: Subject): boolean =>
    wanted === undefined ||
    owned.get(unit) === created ||
    (project === wanted.name && created > wanted.created && inNamespace(project, "unit", unit));
  return (subject) => {
    const { unit, service } = subject;
    if (unit === "") return selection.totals ? { type: "machine", name: machine } : undefined;
    const template = unit.replace(/@.*(\.[a-z]+)$/, "@$1");
    if (!selection.units || !isOwn(subject)) return undefined;
    if (selection.unit !== undefined && ![unit, template].includes(selection.unit))
      return undefined;
    if (selection.service !== undefined && selection.service !== service) return undefined;
    const project = wanted?.name ?? subject.project;
    const of = project === undefined ? {} : { project };
    if ((selection.unit ?? selection.service) !== undefined) {
      return { type: "unit", name: unit, ...of };
    }
    if (service === undefined) return { type: "unit", name: template, ...of };
    return { type: "service", name: service, ...of };
  };
}
