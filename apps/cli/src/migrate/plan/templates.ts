// Works interpolation backwards: from a Compose file's text and its result to the variables.

/** Literal text, or a variable with the operator and the word that follow its name. */
type Part = string | { readonly name: string; readonly operator: string; readonly word: string };

type Values = Readonly<Record<string, string>>;

const EXPRESSION = /\$\$|\$([a-z_]\w*)|\$\{([a-z_]\w*)(?:(:?[-+?])((?:[^{}]|\{[^{}]*\})*))?\}/gi;
/** These bound the time of a match, which grows with the length to the power of the unknowns. */
const UNKNOWNS_MAX = 4;
const AMBIGUOUS_LENGTH_MAX = 200;

/** Lists the variables that a text refers to. */
export function variablesIn(text: string): string[] {
  return [...text.matchAll(/\$\$|\$\{?([a-z_]\w*)/gi)].flatMap(([, name]) => name ?? []);
}

/**
 * Returns the values that make `template` one of `results`, besides the `known` ones. It is empty if
 * the defaults do that already, or if there is not exactly one answer.
 */
export function solveTemplate(template: string, results: readonly string[], known: Values): Values {
  const parts = partsOf(template, known);
  const unknowns = parts.filter((part) => typeof part !== "string");
  if (unknowns.length === 0 || unknowns.length > UNKNOWNS_MAX) return {};
  const isOptional = unknowns.every(({ operator }) => !operator.endsWith("?"));
  if (isOptional && results.includes(withDefaults(parts, known))) return {};

  // If the shortest and the longest match differ, the text can be split in several ways.
  const patterns = ["(.*?)", "(.*)"].map((group) => {
    const source = parts.map((part) => (typeof part === "string" ? escaped(part) : group));
    return new RegExp(`^${source.join("")}$`, "s");
  });
  const answers = results
    .filter((result) => unknowns.length === 1 || result.length <= AMBIGUOUS_LENGTH_MAX)
    .flatMap((result) => patterns.map((pattern) => pattern.exec(result)?.slice(1)))
    .filter((answer) => answer !== undefined);
  const [values = []] = answers;
  if (new Set(answers.map((answer) => answer.join("\0"))).size !== 1) return {};

  const solved = unknowns.flatMap((unknown, index) => {
    const value = values[index] ?? "";
    const isNeeded = value !== withDefaults([unknown], known) && !unknown.operator.endsWith("+");
    return isNeeded ? [[unknown.name, value]] : [];
  });
  return Object.fromEntries(solved);
}

/** Returns a template's result if only the `known` variables are set. */
export function expandTemplate(template: string, known: Values): string {
  return withDefaults(partsOf(template, known), known);
}

/** Splits a template, and substitutes the known variables. */
function partsOf(template: string, known: Values): Part[] {
  const parts: Part[] = [];
  let offset = 0;
  for (const match of template.matchAll(EXPRESSION)) {
    const [whole, bare, name = bare, operator = "", word = ""] = match;
    parts.push(template.slice(offset, match.index));
    offset = match.index + whole.length;

    if (name === undefined) parts.push("$");
    else if (!Object.hasOwn(known, name)) parts.push({ name, operator, word });
    else {
      const value = known[name] ?? "";
      const isSet = value !== "" || !operator.startsWith(":");
      const usesWord = operator.endsWith(isSet ? "+" : "-");
      parts.push(...(usesWord ? partsOf(word, known) : [value]));
    }
  }
  return [...parts, template.slice(offset)];
}

function withDefaults(parts: readonly Part[], known: Values): string {
  const texts = parts.map((part) => {
    if (typeof part === "string") return part;
    return part.operator.endsWith("-") ? expandTemplate(part.word, known) : "";
  });
  return texts.join("");
}

function escaped(text: string): string {
  return text.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&");
}
