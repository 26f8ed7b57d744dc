import { splitPins } from "@flotilla/client/internal";

/** The pin of a unit in a copy of a project. Its value is the source project. */
export const COPY_PIN = "copy:of";

/** Tells whether a stored unit file has {@link COPY_PIN}. */
export function isInCopy(content: string): boolean {
  return content.includes(COPY_PIN) && Object.hasOwn(splitPins(content).pins, COPY_PIN);
}
