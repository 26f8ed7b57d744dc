import type { UnitDefinition } from "@flotilla/units/internal";
import { imagesIn, type TagDigests } from "../../images/index.js";

/** Returns the digests that definitions pin, by tag. */
export function tagsIn(definitions: readonly UnitDefinition[]): TagDigests {
  const pins = definitions.flatMap((definition) => [...imagesIn(definition.pins)]);
  return Object.fromEntries(pins.filter(([reference]) => !reference.includes("@")));
}
