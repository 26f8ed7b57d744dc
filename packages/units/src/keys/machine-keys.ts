import { place, readWords } from "./list-types.js";
import type { ValueType } from "./value-type.js";

/** The scheduler chooses the machine, so only parts of the unit's name can be expanded. */
const SPECIFIERS = "nNpPiIjJ";

/** `Machine=` in [X-Flotilla]: machine names, separated by spaces. */
export const machineNames: ValueType<readonly string[]> = {
  name: "machine names",
  empty: "reset",
  list: true,
  read: (value, context) =>
    readWords(value, context, undefined, { severity: "error" }).flatMap(
      (word) =>
        context.expand(word.text, { ...place(word), allowed: SPECIFIERS, severity: "error" }) ?? [],
    ),
};
