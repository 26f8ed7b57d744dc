import { type Pins, splitPins, withPins } from "@flotilla/client";
import { attachmentOf, type UnitModel } from "@flotilla/units";
import { NodeError } from "../errors.js";
import { parseUnit } from "./unit-models.js";

/** A unit or template that is being submitted or deployed. */
export interface ResolveRequest {
  readonly name: string;
  readonly model: UnitModel;
  /** The unit file as it was submitted. */
  readonly content: string;
  /** Pins that the file already has, as when an instance is made from a stored template. Keep them. */
  readonly pins: Pins;
  /** Reports a problem that does not refuse the unit, if the caller can show it. */
  readonly warn?: ((line: string) => void) | undefined;
}

/** Resolves a unit's references to exact versions. Throws NodeError to refuse the unit. */
export type UnitResolver = (request: ResolveRequest) => Promise<Pins>;

/** Returns the unit file with the pins of all resolvers. A file that does not parse is returned unchanged. */
export async function resolveUnit(
  resolvers: readonly UnitResolver[],
  name: string,
  content: string,
  warn?: ResolveRequest["warn"],
): Promise<string> {
  const { model } = parseUnit(name, content);
  if (model === undefined) return content;
  const { pins } = splitPins(content);
  // A pod has the pins of all its containers, so it goes only where all of them can run.
  const parts = [{ model, content }, ...(model.pod?.containers ?? [])];
  const resolved = await Promise.all(
    parts.flatMap(({ model, content }) =>
      resolvers.map((resolve) => resolve({ name: model.name.name, model, content, pins, warn })),
    ),
  );
  const network = attachmentOf(model)?.requiresNetwork ? { "network:container": "required" } : {};
  const waitFor = parts.some((part) => part.model.flotilla.waitFor) && {
    "wait-for:units": "required",
  };
  const all: Pins = Object.assign(network, waitFor, ...resolved);
  return withPins(content, model.pod ? podPins(name, all) : all);
}

/** A unit may run on any architecture that one of its pins lists, so a pod's list only the common ones. */
function podPins(name: string, pins: Pins): Pins {
  const keys = Object.keys(pins).filter((key) => key.startsWith("architectures:"));
  const [first = [], ...others] = keys.map((key) => pins[key]!.split(","));
  const common = first.filter((one) => others.every((list) => list.includes(one))).join(",");
  if (keys.length > 0 && common === "") {
    throw new NodeError("bad-unit", `${name}: its images have no architecture in common`, {
      hint: "a pod runs on one machine; flotilla image ls lists the platforms of images",
    });
  }
  const narrowed = Object.fromEntries(keys.map((key) => [key, common]));
  return { ...pins, ...narrowed, "pods:namespaces": "required" };
}
