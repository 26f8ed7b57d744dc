import { SECTIONS } from "./sections.js";
import type { KeySpec, ValueType } from "./value-type.js";

/** The subset of JSON Schema (draft 2020-12) that this package uses. */
export interface JsonSchema {
  readonly $schema?: string;
  readonly title?: string;
  readonly description?: string;
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly pattern?: string;
  readonly deprecated?: boolean;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly patternProperties?: Readonly<Record<string, JsonSchema>>;
  readonly additionalProperties?: boolean;
}

/**
 * Returns a JSON Schema for unit files written as JSON, such as
 * `{ "Service": { "ExecStart": "/bin/true" } }`. It covers every section and key, with value types,
 * enumerations and deprecations. Lists may be arrays.
 *
 * @example
 * ```ts
 * unitJsonSchema().properties.Service.properties.Restart.enum.includes("always"); // true
 * ```
 */
export function unitJsonSchema(): JsonSchema {
  const properties = Object.entries(SECTIONS).map(([name, { keys, types }]) => [
    name,
    {
      type: "object",
      ...(types === undefined ? {} : { description: `Units of type ${types.join(", ")}.` }),
      properties: Object.fromEntries(
        Object.entries(keys).map(([key, spec]) => [key, schemaOf(spec)]),
      ),
      patternProperties: OWN_NAMES,
      additionalProperties: false,
    } satisfies JsonSchema,
  ]);
  return {
    $schema: "https://json-schema.org/draft/2020-12/schema",
    title: "systemd unit",
    type: "object",
    properties: Object.fromEntries(properties),
    patternProperties: OWN_NAMES,
    additionalProperties: false,
  };
}

/** Custom `X-` sections and keys, which systemd ignores. */
const OWN_NAMES: Readonly<Record<string, JsonSchema>> = { "^X-": {} };

/** The spellings that `parseBoolean` accepts. JSON Schema has no case-insensitive patterns. */
const ANY_BOOLEAN =
  "^([01YyNnTtFf]|[Yy][Ee][Ss]|[Nn][Oo]|[Tt][Rr][Uu][Ee]|[Ff][Aa][Ll][Ss][Ee]|[Oo]([Nn]|[Ff][Ff]))$";

function wordsOf({ empty, boolean }: ValueType<unknown>, words: readonly string[]): JsonSchema {
  const few = { enum: empty === "refuse" ? words : [...words, ""] };
  return boolean === true ? { anyOf: [few, { pattern: ANY_BOOLEAN }] } : few;
}

function schemaOf({ type, deprecated, removed }: KeySpec): JsonSchema {
  // Prefixes such as `file:` allow arbitrary values, so they cannot be an enum.
  const words = type.words?.every((word) => !word.endsWith(":")) ? type.words : undefined;
  const single: JsonSchema = {
    type: "string",
    ...(words === undefined ? {} : wordsOf(type, words)),
  };
  const value: JsonSchema = type.list
    ? { anyOf: [single, { type: "array", items: single }] }
    : single;
  return {
    ...value,
    description: deprecated === undefined ? type.name : `${type.name}. ${deprecated}`,
    ...(deprecated !== undefined || removed === true ? { deprecated: true } : {}),
  };
}
