import { checkDropIn, checkQuadletDropIn, type Diagnostic, type UnitFile } from "@flotilla/units";
import { isQuadletName } from "@flotilla/units/internal";

/** Checks the lines of a drop-in for a unit or Quadlet file. */
export function checkDropInOf(owner: string, file: UnitFile): readonly Diagnostic[] {
  return isQuadletName(owner) ? checkQuadletDropIn(owner, file) : checkDropIn(owner, file);
}
