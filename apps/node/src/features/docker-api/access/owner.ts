import { isConfined } from "../../../state/capabilities/confined.js";
import type { UnitRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import type { Ownership } from "../../projects/index.js";

/** Returns the project of a unit. A limited caller can write any project into a one-off's facts. */
export function ownerOf(
  unit: string,
  file: UnitRecord,
  source: Pick<FeatureContext, "models"> & { readonly ownership: Pick<Ownership, "ownerOf"> },
): string | undefined {
  const { compose, oneOff } = source.models.get(unit, file);
  const claimed = oneOff?.command === "compose" && !isConfined(file.content) && oneOff.project;
  return source.ownership.ownerOf("unit", unit) ?? compose?.project ?? (claimed || undefined);
}
