import type { StateSource } from "../revisions/deployed-state.js";

/** Returns the project that owns a unit, and with it that unit's anonymous volumes. A folder's unit may have no record. */
export function ownerOfUnit(
  unit: string,
  { view, models, ownership }: StateSource,
): string | undefined {
  const file = view.units.get(unit)?.value;
  const folder = file && models.get(unit, file).folder;
  if (folder !== undefined && ownership.takesFolder(folder)) return folder;
  return ownership.ownerOf("unit", unit);
}
