import type { UnitInfo } from "@flotilla/client";
import { composeNameOf, composeServiceOf, containerName } from "@flotilla/client/internal/status";
import { serviceOfUnitName, unitPrefix } from "@flotilla/internal/compose";
import { isHelper, isTemplate, OWN_UNITS, shortName, templateOf } from "./model.js";

/** The units of projects and of the `run` commands, by name. */
export type ComposeUnits = ReadonlyMap<string, UnitInfo>;

/** A unit's name as its user knows it: the container `shop-web-1`, the service `web`, or `backup.timer`. */
export interface DisplayName {
  readonly project?: string;
  readonly text: string;
  /** A container has one name everywhere, which needs no project before it. */
  readonly isContainer?: boolean;
}

/** A unit's name within a sentence of the scheduler or of doctor. */
const UNIT_NAME = /[\w.@\\-]+\.(?:service|timer)\b/g;
const INSPECTION = /flotilla (status|journal) ([\w.@-]+\.service)\b/g;

/** Returns the name that Compose would show. Other units keep theirs. */
export function displayName(name: string, known: ComposeUnits): DisplayName {
  // A replica or one-off container that is gone is recognized by its service's template.
  const template = templateOf(name) ?? name.replace(/-run-[0-9a-f]+\.service$/, "@.service");
  const relative = known.get(name) ?? known.get(template);
  if (relative === undefined) return { text: OWN_UNITS.get(name) ?? shortName(name) };

  if (relative.folder !== undefined) return { project: relative.folder, text: shortName(name) };

  const unit = { ...relative, name };
  const { compose, oneOff } = unit;
  const project = compose?.project ?? (oneOff?.command === "compose" ? oneOff.project : undefined);
  if (compose && name.endsWith(".timer")) {
    return { project: compose.project, text: `${compose.service} schedule` };
  }
  if (compose && (isTemplate(name) || unit.global)) {
    return { project: compose.project, text: compose.service };
  }

  const text = isHelper(unit)
    ? composeNameOf(unit, (other) => known.get(other))
    : containerName({ unit, state: undefined });
  return { ...(project && { project }), text, isContainer: true };
}

/**
 * Guesses the service of a unit that was removed before the page has seen it, so that its events have
 * Compose's names too. Returns undefined if it is named like no project's unit.
 */
export function guessComposeUnit(name: string, projects: readonly string[]): UnitInfo | undefined {
  const owners = projects.filter((project) => name.startsWith(unitPrefix(project)));
  const [project] = owners.toSorted((a, b) => b.length - a.length);
  if (project === undefined || !/@\d*\.service$/.test(name)) return undefined;

  const compose = { project, service: serviceOfUnitName(project, name).replace(/-pod$/, "") };
  return { name, compose, hash: "", description: "", desired: "inactive", global: false };
}

/** Returns `shop/web` for a service, or only `web` within that project. */
export function qualified({ project, text, isContainer }: DisplayName, within?: string): string {
  return isContainer || project === undefined || project === within ? text : `${project}/${text}`;
}

/** Replaces the names of Compose units in a message. */
export function withDisplayNames(message: string, known: ComposeUnits, within?: string): string {
  return message.replaceAll(UNIT_NAME, (unit) => {
    if (known.get(unit)?.folder !== undefined) return unit;
    const name = displayName(unit, known);
    return name.project === undefined && !name.isContainer && !OWN_UNITS.has(unit)
      ? unit
      : qualified(name, within);
  });
}

/** Replaces a hint's commands that inspect a Compose unit with those for its service. Others must stay as they are to work. */
export function withComposeCommands(hint: string, known: ComposeUnits): string {
  return hint.replaceAll(INSPECTION, (command, verb: string, name: string) => {
    const own = composeServiceOf(known.get(name) ?? {});
    if (own === undefined) return command;
    return `flotilla compose -p ${own.project} ${verb === "status" ? "ps" : "logs"} ${own.service}`;
  });
}
