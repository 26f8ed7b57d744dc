import { readDefinition, renderDefinition, type UnitDefinition } from "@flotilla/units/internal";
import { type ParsedUnit, parseUnit, type UnitModels } from "./unit-models.js";

const loaded = new WeakMap<UnitDefinition, ParsedUnit>();
const stored = new WeakMap<object, UnitDefinition>();

/**
 * Returns what the engine will make of a definition: its model, its project, its service and so on.
 * A template's definition can also be loaded as one of its instances.
 */
export function factsOf(definition: UnitDefinition, unit: string = definition.name): ParsedUnit {
  const load = (): ParsedUnit => parseUnit(unit, renderDefinition(definition));
  return unit === definition.name ? loaded.getOrInsertComputed(definition, load) : load();
}

/**
 * Returns the definition that the engine's file of a unit was rendered from. With `models`, its facts are
 * those that the engine has loaded already.
 */
export function definitionOfUnit(
  name: string,
  file: { readonly content: string },
  models?: UnitModels,
): UnitDefinition {
  const facts = models?.get(name, file);
  const known = stored.get(facts ?? file);
  if (known?.name === name) return known;

  const definition = readDefinition(name, file.content);
  stored.set(facts ?? file, definition);
  if (facts !== undefined) loaded.set(definition, facts);
  return definition;
}
