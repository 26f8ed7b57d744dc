import { unitPrefix } from "@flotilla/internal/compose";
import { parseUnitName } from "@flotilla/units";
import { parseUnit } from "./unit-models.js";

/** The folder that a unit's file is from, if any. */
interface Origin {
  readonly folder?: string | undefined;
}

/** Returns the project that a file names, as one of its services or as a one-off container. */
export function projectOfFile(name: string, content: string): string | undefined {
  const { compose, oneOff } = parseUnit(name, content);
  return compose?.project ?? (oneOff?.command === "compose" ? oneOff.project : undefined);
}

/** Tells whether a project's service may have this unit's name. Only a folder chooses its names freely. */
export function mayBeUnitOf(project: string, name: string, { folder }: Origin): boolean {
  return folder === project || name.startsWith(unitPrefix(project));
}

/**
 * Returns the unit under whose name a project deploys this one's file. That is the template of a Compose
 * service's replica. In a folder, each instance has a file of its own.
 */
export function groupOf(name: string, { folder }: Origin): string {
  return folder ? name : (parseUnitName(name).template ?? name);
}
