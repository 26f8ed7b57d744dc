// One name is one container. Users name a database's container because there is only one, so a second
// instance under that name would also be a second server on its data.
import { parseUnitName } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../view/cluster-view.js";
import { instancesOf } from "./instances.js";
import { type ParsedUnit, parseUnit } from "./unit-models.js";
import type { NamedFile } from "./unit-resolver.js";

/**
 * Throws NodeError `bad-request` if these files would give an instance a container's name that another instance
 * of its template has. The same change destroys the `removed` units first. Instances that share a name
 * already may keep it, so that they can be updated.
 */
export function refuseSecondContainer(
  files: readonly NamedFile[],
  view: ClusterView,
  removed: readonly string[] = [],
): void {
  const next = new Map(files.map(({ name, content }) => [name, content]));
  const namesIn = (unit: string, content: string | undefined): readonly string[] =>
    content === undefined ? [] : (parseUnit(unit, content).fixedNames ?? []);
  const namesBefore = (unit: string): readonly string[] =>
    namesIn(unit, view.units.get(unit)?.value.content);
  const namesAfter = (unit: string): readonly string[] =>
    next.has(unit) ? namesIn(unit, next.get(unit)) : namesBefore(unit);

  for (const { name: unit, content } of files) {
    const template = templateOf(unit);
    if (template === undefined || !mayHaveFixedName(content)) continue;
    const gained = namesAfter(unit).filter((name) => !namesBefore(unit).includes(name));
    if (gained.length === 0) continue;

    const written = [...next.keys()].filter((other) => templateOf(other) === template);
    const others = [...instancesOf(template, view), ...written].filter(
      (other) => other !== unit && !removed.includes(other),
    );
    for (const other of others) {
      const shared = namesAfter(other).find((name) => gained.includes(name));
      if (shared !== undefined) throw secondContainer(parseUnit(unit, content), template, shared);
    }
  }
}

/** Returns the advice for a user who wants several containers of a unit that has a fixed name. */
export function fixedNameHint({ isComposeService }: ParsedUnit): string {
  return isComposeService
    ? "to run several, remove its container_name"
    : "to run several, put %i in its ContainerName=, or remove that line";
}

/** Returns false for a file that has no `fixedNames`, without the cost of parsing it. */
export function mayHaveFixedName(content: string): boolean {
  return content.includes("ContainerName") || content.includes(", named ");
}

function templateOf(unit: string): string | undefined {
  return unit.includes("@.") ? undefined : parseUnitName(unit).template;
}

function secondContainer(parsed: ParsedUnit, template: string, name: string): NodeError {
  const subject = parsed.isComposeService ? `service ${parsed.compose?.service}` : template;
  const message = `cannot give ${subject} a second container: only one can have the name ${name}`;
  return new NodeError("bad-request", message, { hint: fixedNameHint(parsed) });
}
