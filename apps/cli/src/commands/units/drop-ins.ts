import {
  checkDropIn,
  checkQuadletDropIn,
  type Diagnostic,
  isQuadletName,
  type UnitFile,
} from "@flotilla/units";

/** Checks the lines of a drop-in for a unit or Quadlet file. */
export function checkDropInOf(owner: string, file: UnitFile): readonly Diagnostic[] {
  return isQuadletName(owner) ? checkQuadletDropIn(owner, file) : checkDropIn(owner, file);
}
