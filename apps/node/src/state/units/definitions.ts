import { splitPins } from "@flotilla/client/internal";
import {
  readDefinition,
  renderDefinition,
  repin,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { CONFINED_PIN } from "../capabilities/confined.js";
import type { UnitRecord } from "../records.js";
import { inheritHash, unitHash } from "./unit-hash.js";
import { type ParsedUnit, parseUnit, type UnitModels } from "./unit-models.js";
import type { NamedFile } from "./unit-resolver.js";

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

/** Returns the facts of each container in a valid pod, or else those of the unit itself. */
export function containerFactsOf(definition: UnitDefinition): ParsedUnit[] {
  const facts = factsOf(definition);
  const containers = facts.model?.pod?.containers;
  return containers?.map(({ model, content }) => parseUnit(model.name.name, content)) ?? [facts];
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

/** Returns the hash that identifies the containers of a definition. */
export function hashOf(definition: UnitDefinition): string {
  return fileOf(definition).hash;
}

/** Returns a definition with the hash of `predecessor`. Both must describe the same container. */
export function withHashOf(
  definition: UnitDefinition,
  predecessor: UnitDefinition,
): UnitDefinition {
  const content = inheritHash(renderDefinition(definition), renderDefinition(predecessor));
  return repin(definition, splitPins(content).pins);
}

/** Renders a definition for the parts of the daemon that check any unit's file. */
export function namedFileOf(definition: UnitDefinition): NamedFile {
  return { name: definition.name, content: renderDefinition(definition) };
}

/** Renders a definition as the file that the engine gets. */
export function fileOf(definition: UnitDefinition): UnitRecord {
  const content = renderDefinition(definition);
  return { content, hash: unitHash(content) };
}

/** Tells whether a caller that is limited to a project has deployed a definition. */
export function isConfinedDefinition({ pins }: UnitDefinition): boolean {
  return Object.hasOwn(pins, CONFINED_PIN);
}
