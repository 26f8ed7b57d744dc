import { splitPins } from "@flotilla/client/internal";

/**
 * The pin of a unit that a limited caller submitted. It keeps the unit off machines without
 * `confinement`, and tells the others to confine it, so they need no project record.
 */
export const CONFINED_PIN = "confined:tenant";

/** Tells whether a stored unit file has {@link CONFINED_PIN}. */
export function isConfined(content: string): boolean {
  return content.includes(CONFINED_PIN) && Object.hasOwn(splitPins(content).pins, CONFINED_PIN);
}
