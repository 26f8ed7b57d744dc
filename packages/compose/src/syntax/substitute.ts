import { ComposeError } from "../errors.js";
import { LIMITS } from "../limits.js";

/** The variables of a substitution. */
export interface Variables {
  readonly lookup: (name: string) => string | undefined;
  /** Called for a variable that has neither a value nor a default. */
  readonly onUnset: (name: string) => void;
}

/**
 * Expands `$NAME`, `${NAME}`, and `${NAME` followed by `:-`, `-`, `:+`, `+`, `:?` or `?` and a word.
 * `$$` is a literal dollar sign. A word is expanded only if it is used.
 */
export function substitute(text: string, variables: Variables, depth = 0): string {
  if (depth > LIMITS.depth) {
    throw new ComposeError(
      "too-large",
      `variables are nested more than ${LIMITS.depth} levels deep`,
      {
        hint: "set the variable in .env instead",
      },
    );
  }
  const start = /\$(?:\$|([a-z_]\w*)|\{(?:([a-z_]\w*)(\}|:?[-+?]))?)/gi;
  let result = "";
  let offset = 0;
  for (let match = start.exec(text); match !== null; match = start.exec(text)) {
    const [whole, bare, braced, operator = "}"] = match;
    const name = bare ?? braced;
    result += text.slice(offset, match.index);
    if (whole === "$$") result += "$";
    else if (name === undefined) throw malformed();
    else if (operator === "}") {
      const value = variables.lookup(name);
      if (value === undefined) variables.onUnset(name);
      result += value ?? "";
    } else {
      const end = closingBrace(text, start.lastIndex);
      const word = text.slice(start.lastIndex, end);
      result += choose(name, operator, variables, () => substitute(word, variables, depth + 1));
      start.lastIndex = end + 1;
    }
    offset = start.lastIndex;
  }
  return result + text.slice(offset);
}

function choose(name: string, operator: string, variables: Variables, word: () => string): string {
  const value = variables.lookup(name);
  const isSet = value !== undefined && (value !== "" || !operator.startsWith(":"));
  if (operator.endsWith("+")) return isSet ? word() : "";
  if (isSet) return value;
  if (operator.endsWith("-")) return word();
  const reason = word();
  const state = value === undefined ? "not set" : "empty";
  const message = `required variable ${name} is ${state}${reason === "" ? "" : `: ${reason}`}`;
  throw new ComposeError("interpolation", message, {
    hint: `set ${name} in the environment or in .env`,
  });
}

/** Finds the brace that balances the opening one, or else the last closing brace. */
function closingBrace(text: string, from: number): number {
  let open = 1;
  let last: number | undefined;
  for (let i = from; i < text.length && open > 0; i++) {
    if (text[i] === "{") open++;
    if (text[i] === "}") [open, last] = [open - 1, i];
  }
  if (last === undefined) throw malformed();
  return last;
}

function malformed(): ComposeError {
  return new ComposeError("interpolation", "malformed variable expression", {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: this is Compose syntax.
    hint: "write ${NAME} or ${NAME:-default}, or $$ for a literal dollar sign",
  });
}
