import type { UnitInfo } from "@flotilla/client";
import { shortName, templateOf } from "./model.js";

/** The Compose project and service of each unit that has one, by the unit's name. */
export type ComposeUnits = ReadonlyMap<string, NonNullable<UnitInfo["compose"]>>;

/** A unit's name as its user knows it: `web-1` in the project `shop`, or `backup.timer`. */
export interface DisplayName {
  readonly project?: string;
  readonly text: string;
}

/** A unit's name within a sentence of the scheduler or of doctor. */
const UNIT_NAME = /[\w.@\\-]+\.(?:service|timer)\b/g;

/** Returns the name that Compose would show. Other units keep theirs. */
export function displayName(unit: string, known: ComposeUnits): DisplayName {
  // A replica or one-off container that is gone is recognized by its service's template.
  const template = templateOf(unit) ?? unit.replace(/-run-[0-9a-f]+\.service$/, "@.service");
  const project = (known.get(unit) ?? known.get(template))?.project;
  const short = shortName(unit);
  if (project === undefined) return { text: short };
  const local = short.startsWith(`${project}-`) ? short.slice(project.length + 1) : short;
  const text = local
    .replace(/@$/, "")
    .replace("@", "-")
    .replace(/\.timer$/, " schedule");
  return { project, text };
}

/** Returns `shop/web-1`, or only `web-1` within that project. */
export function qualified({ project, text }: DisplayName, within?: string): string {
  return project === undefined || project === within ? text : `${project}/${text}`;
}

/** Replaces the names of Compose units in a message. */
export function withDisplayNames(message: string, known: ComposeUnits, within?: string): string {
  return message.replaceAll(UNIT_NAME, (unit) => {
    const name = displayName(unit, known);
    return name.project === undefined ? unit : qualified(name, within);
  });
}
