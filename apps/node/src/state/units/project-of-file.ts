import { parseUnit } from "./unit-models.js";

/** Returns the Compose project that a file names, as one of its services or as a one-off container. */
export function projectOfFile(name: string, content: string): string | undefined {
  const { compose, oneOff } = parseUnit(name, content);
  return compose?.project ?? (oneOff?.command === "compose" ? oneOff.project : undefined);
}
