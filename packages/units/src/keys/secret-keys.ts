import type { SecretUse } from "../quadlet/types.js";
import { readSecretReference, type SecretReference } from "../values/secret-reference.js";
import type { Word } from "../values/words.js";
import { place, readWords } from "./list-types.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** An invalid entry is an error, not a warning: the unit would start without its secret. */
function readUse(
  kind: SecretReference["kind"],
  word: Word,
  context: ValueContext,
): SecretUse | undefined {
  const where = { ...place(word), severity: "error" } as const;
  // All instances of a template share one file and its pinned versions, so names are not expanded.
  const [name = "", ...parts] = word.text.split(",");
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
}

/** Entries of the form `name,option=value,…`, separated by spaces. */
function uses(kind: SecretReference["kind"]): ValueType<readonly SecretUse[]> {
  return {
    name: `${kind} names with options`,
    empty: "reset",
    list: true,
    read: (value, context) =>
      readWords(value, context, undefined, { severity: "error" }).flatMap(
        (word) => readUse(kind, word, context) ?? [],
      ),
  };
}

/** `Secret=` in [X-Flotilla]. */
export const secretUses: ValueType<readonly SecretUse[]> = uses("secret");

/** `Config=` in [X-Flotilla]. */
export const configUses: ValueType<readonly SecretUse[]> = uses("config");
