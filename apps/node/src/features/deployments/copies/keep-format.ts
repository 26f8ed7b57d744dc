import {
  asSubmitted,
  mapSettings,
  renderDefinition,
  type Setting,
  settingsIn,
  type UnitDefinition,
} from "@flotilla/units/internal";

/**
 * Returns an isolated definition with the format of the deployed one, if they differ in nothing else. The
 * converter cannot recognise an unchanged service in a copy, so a new format would restart it.
 */
export function keepFormat(
  definition: UnitDefinition,
  deployed: UnitDefinition | undefined,
): UnitDefinition {
  const format = deployed && settingsIn(deployed, "other").find(isFormat);
  if (deployed === undefined || format === undefined) return definition;

  const kept = mapSettings(definition, (setting) => (isFormat(setting) ? format : setting));
  const isSame = renderDefinition(asSubmitted(kept)) === renderDefinition(asSubmitted(deployed));
  return isSame ? kept : definition;
}

function isFormat(setting: Setting): boolean {
  return setting.type === "other" && setting.key === "Format";
}
