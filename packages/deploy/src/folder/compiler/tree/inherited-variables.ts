/** Chooses the variables of `environment.d` that a unit gets: those that it names and does not set. */
import { dirname } from "node:path";
import { splitWords } from "@flotilla/units";
import type { Draft, Line } from "../draft.js";
import type { Sources } from "../sources.js";

/** Returns their values. `own` has the variables of the unit's env files. */
export function inheritedVariables(
  draft: Draft,
  own: ReadonlyMap<string, string>,
  sources: Sources,
): Map<string, string> {
  const settings = draft.lines("Service", "Environment").flatMap(wordsOf);
  const taken = new Set([...own.keys(), ...settings.map((word) => word.split("=", 1)[0])]);
  const commands = draft.lines("Service").filter(({ key }) => key.startsWith("Exec"));

  const values = new Map<string, string>();
  for (const line of [...draft.lines("Container"), ...draft.lines("Pod"), ...commands]) {
    for (const name of namesIn(line).filter((one) => !taken.has(one))) {
      const definition = sources.variable(name, dirname(draft.path));
      if (definition === undefined) continue;
      if (definition.problem === undefined) {
        values.set(name, definition.value);
        continue;
      }
      const message = `Cannot take ${name} from environment.d: ${definition.problem}.`;
      const hint = `Correct that, or set Environment=${name}=… in [Service].`;
      draft.refuse(line, "unsupported-value", message, hint);
    }
  }
  return values;
}

function namesIn(line: Line): string[] {
  const references = [...line.value.matchAll(/\$\$|\$\{?(\w+)/g)].flatMap(([, name]) => name ?? []);
  // A name without a value passes the variable on to the container.
  const passed = line.key === "Environment" ? wordsOf(line) : [];
  return [...references, ...passed.filter((word) => !word.includes("="))];
}

function wordsOf({ value }: Line): readonly string[] {
  return splitWords(value, { relaxEscapes: true, relaxQuotes: true });
}
