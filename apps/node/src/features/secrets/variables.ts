import { isUtf8 } from "node:buffer";
import { ARGUMENT_BYTES_MAX } from "@flotilla/internal";
import type { UnitModel } from "@flotilla/units";
import type { SecretReference } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import { referencesOf } from "./references.js";
import { referenceOf, secretPins, valueId } from "./usage.js";

/** A secret that holds several variables, such as those of a service's `env_file`. */
export interface VariableSet extends SecretReference {
  /** Identifies the version that the unit has pinned. */
  readonly id: string;
}

/** Returns the sets of variables that a stored unit file uses. */
export function variableSetsOf(model: UnitModel, content: string): VariableSet[] {
  const pins = secretPins(content);
  const sets = referencesOf(model).filter(({ type }) => type === "variables");
  return sets.flatMap((set) => {
    const reference = referenceOf(set.kind, set.name);
    const version = pins[reference];
    return version === undefined ? [] : { ...set, id: valueId(reference, version) };
  });
}

/** Returns a value as the text of a variable. Throws if no process could receive it. */
export function variableText({ kind, name, target }: SecretReference, value: Uint8Array): string {
  const refuse = (reason: string): never => {
    throw new NodeError("bad-unit", `cannot put ${kind} ${name} into $${target}: ${reason}`, {
      hint: "use type=mount or type=credential",
    });
  };
  if (value.includes(0) || !isUtf8(value)) refuse("it is not UTF-8 text");
  if (target.length + value.length + 2 > ARGUMENT_BYTES_MAX) refuse("it is larger than 128 KiB");
  return Buffer.from(value).toString("utf8");
}

/** Parses a set of variables. Errors never quote the value, as those of JSON.parse do. */
export function variablesOf(reference: SecretReference, value: Uint8Array): [string, string][] {
  const invalid = new NodeError(
    "bad-unit",
    `cannot read variables from ${reference.kind} ${reference.name}: it is not a JSON object of strings`,
    { hint: 'set it to a value such as {"NAME": "value"}' },
  );
  let json: unknown;
  try {
    json = JSON.parse(Buffer.from(value).toString("utf8"));
  } catch {
    throw invalid;
  }
  if (typeof json !== "object" || json === null || Array.isArray(json)) throw invalid;
  return Object.entries(json).map(([target, text]) => {
    if (typeof text !== "string" || !/^[^=\0]+$/.test(target)) throw invalid;
    return [target, variableText({ ...reference, target }, Buffer.from(text))];
  });
}
