import type { SecretUse } from "../quadlet/types.js";
import { readSecretReference, type SecretReference } from "../values/secret-reference.js";
import { listOf, place } from "./list-types.js";
import type { ValueType } from "./value-type.js";

/** Entries of the form `name,option=value,…`. An invalid one is an error: the unit would start without it. */
function uses(kind: SecretReference["kind"]): ValueType<readonly SecretUse[]> {
  const { spaced: _, ...type } = listOf<SecretUse>(kind, (word, context, at) => {
    const where = { ...place(at), severity: "error" } as const;
    // All instances of a template share one file and its pinned versions, so names are not expanded.
    const [name = "", ...parts] = word.split(",");
    const options: [string, string | true][] = [];
    for (const part of parts) {
      const equals = part.indexOf("=");
      const value = equals === -1 ? true : context.expand(part.slice(equals + 1), where);
      if (value === undefined) return undefined;
      options.push([equals === -1 ? part : part.slice(0, equals), value]);
    }
    const use = { name, options: Object.fromEntries(options) };
    const read = readSecretReference(kind, use, true);
    return "message" in read ? context.report({ ...read, ...where }) : use;
  });
  return type;
}

/** `Secret=` in [X-Flotilla]. */
export const secretUses: ValueType<readonly SecretUse[]> = uses("secret");

/** `Config=` in [X-Flotilla]. */
export const configUses: ValueType<readonly SecretUse[]> = uses("config");
