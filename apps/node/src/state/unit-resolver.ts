import { type Pins, splitPins, withPins } from "@flotilla/client";
import type { UnitModel } from "@flotilla/units";
import { parseUnit } from "./unit-models.js";

/** A unit or template that is being submitted or deployed. */
export interface ResolveRequest {
  readonly name: string;
  readonly model: UnitModel;
  /** The unit file as it was submitted. */
  readonly content: string;
  /** Pins that the file already has, as when an instance is made from a stored template. Keep them. */
  readonly pins: Pins;
}

/** Resolves a unit's references to exact versions. Throws NodeError to refuse the unit. */
export type UnitResolver = (request: ResolveRequest) => Promise<Pins>;

/** Returns the unit file with the pins of all resolvers. A file that does not parse is returned unchanged. */
export async function resolveUnit(
  resolvers: readonly UnitResolver[],
  name: string,
  content: string,
): Promise<string> {
  const { model } = parseUnit(name, content);
  if (model === undefined) return content;
  const { pins } = splitPins(content);
  const resolved = await Promise.all(
    resolvers.map((resolve) => resolve({ name, model, content, pins })),
  );
  const network = model.container?.requiresNetwork ? { "network:container": "required" } : {};
  const waitFor = model.flotilla.waitFor && { "wait-for:units": "required" };
  return withPins(content, Object.assign(network, waitFor, ...resolved));
}
