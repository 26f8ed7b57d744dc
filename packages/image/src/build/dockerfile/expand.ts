import { ImageError } from "../../errors.js";
import { quote, syntaxError } from "./errors.js";
import { DOCKERFILE_BYTES_MAX } from "./statements.js";

const NESTING_MAX = 32;
const NAME = /\d+|[@*#?$!-]|[\p{L}\p{N}_]+/uy;
const OPERATOR = /\}|:?[-+?]|##?|%%?|\/\/?/y;

/** Variables by name. */
export type Variables = ReadonlyMap<string, string>;

/**
 * Returns the lengths of the prefixes of `text` that a shell pattern matches, shortest first.
 * The time is proportional to the product of the two lengths, whatever the pattern.
 */
function prefixMatches(pattern: readonly string[], text: string): number[] {
  let ends = [0];
  for (const token of pattern) {
    const first = ends[0];
    if (first === undefined) break;
    ends =
      token === "*"
        ? Array.from({ length: text.length - first + 1 }, (_, index) => first + index)
        : ends
            .filter((end) => end < text.length && (token === "?" || text[end] === token.at(-1)))
            .map((end) => end + 1);
  }
  return ends;
}

function tokensOf(pattern: string): string[] {
  return pattern.match(/\\.|./gs) ?? [];
}

function trim(value: string, operator: string, pattern: string): string {
  const pick = (lengths: number[]) => (operator.length === 2 ? lengths.at(-1) : lengths[0]) ?? 0;
  if (operator[0] === "#") return value.slice(pick(prefixMatches(tokensOf(pattern), value)));
  const reversed = value.split("").reverse().join("");
  return value.slice(0, value.length - pick(prefixMatches(tokensOf(pattern).reverse(), reversed)));
}

function replace(value: string, pattern: string, replacement: string, all: boolean): string {
  const tokens = tokensOf(pattern);
  let result = "";
  for (let index = 0; index < value.length;) {
    const length = prefixMatches(tokens, value.slice(index)).at(-1) ?? 0;
    result += length > 0 ? replacement : value[index];
    index += length || 1;
    if (length > 0 && !all) return result + value.slice(index);
  }
  return result;
}

class Expansion {
  readonly #text: string;
  readonly #variables: Variables;
  readonly #escape: string;
  readonly #isHeredoc: boolean;
  #index = 0;
  #depth = 0;
  /** Above zero inside the unused branch of `${NAME:-WORD}`, where `${OTHER:?}` must not fail. */
  #unused = 0;

  constructor(text: string, variables: Variables, escapeCharacter: string, isHeredoc: boolean) {
    this.#text = text;
    this.#variables = variables;
    this.#escape = escapeCharacter;
    this.#isHeredoc = isHeredoc;
  }

  #fail(reason: string): never {
    throw syntaxError(`${reason} in ${quote(this.#text)}`);
  }

  #take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#index;
    const match = pattern.exec(this.#text)?.[0];
    this.#index += match?.length ?? 0;
    return match;
  }

  /** Expands up to one of the `stops`, or to the end if there are none. */
  until(stops: string, isPattern = false): string {
    let result = "";
    for (;;) {
      const character = this.#text[this.#index++];
      if (character === undefined) {
        return stops === "" ? result : this.#fail(`missing closing ${stops.at(-1)}`);
      }
      if (stops.includes(character)) return result;
      if (character === "$") result += this.#variable();
      else if (character === this.#escape) result += this.#escaped(stops, isPattern);
      else if (this.#isHeredoc || stops === '"') result += character;
      else if (character === '"') result += this.until('"');
      else if (character === "'") {
        result += (this.#take(/[^']*'/y) ?? this.#fail("missing closing '")).slice(0, -1);
      } else result += character;
      if (result.length > DOCKERFILE_BYTES_MAX) {
        throw new ImageError("too-large", `a value exceeds ${DOCKERFILE_BYTES_MAX} characters`);
      }
    }
  }

  #escaped(stops: string, isPattern: boolean): string {
    const next = this.#text[this.#index] ?? "";
    const isQuoted = stops === '"' || (this.#isHeredoc && stops === "");
    if (isQuoted && ![stops, "$", this.#escape].includes(next)) return this.#escape;
    this.#index++;
    return isPattern ? `\\${next}` : next;
  }

  #variable(): string {
    if (this.#take(/\{/y) === undefined) {
      const name = this.#take(NAME);
      return name === undefined ? "$" : (this.#variables.get(name) ?? "");
    }
    const name = this.#take(NAME) ?? this.#fail("missing variable name");
    if (this.#index >= this.#text.length) this.#fail("missing closing }");
    const operator = this.#take(OPERATOR) ?? this.#fail(`unsupported modifier after \${${name}`);
    if (++this.#depth > NESTING_MAX) this.#fail(`more than ${NESTING_MAX} nested variables`);
    const result = this.#modify(name, operator);
    this.#depth--;
    return result;
  }

  #modify(name: string, operator: string): string {
    const value = this.#variables.get(name);
    if (operator === "}") return value ?? "";
    if (/^[#%]/.test(operator)) return trim(value ?? "", operator, this.until("}", true));
    if (operator[0] === "/") {
      const pattern = this.until("/}", true);
      const replacement = this.#text[this.#index - 1] === "/" ? this.until("}") : "";
      return replace(value ?? "", pattern, replacement, operator === "//");
    }
    const isSet = value !== undefined && (value !== "" || operator[0] !== ":");
    const usesWord = operator.endsWith("+") === isSet;
    this.#unused += Number(!usesWord);
    const word = this.until("}");
    this.#unused -= Number(!usesWord);
    if (!usesWord) return isSet ? value : "";
    if (!operator.endsWith("?") || this.#unused > 0) return word;
    throw syntaxError(
      `${name}: ${word || "a value is required"}`,
      `pass --build-arg ${name}=VALUE`,
    );
  }
}

/** Expands variables and removes quotes and escapes, as BuildKit does for an instruction's words. */
export function expandWord(word: string, variables: Variables, escapeCharacter: string): string {
  return new Expansion(word, variables, escapeCharacter, false).until("");
}

/** Expands variables in the body of a COPY heredoc. Quotes are ordinary characters. */
export function expandHeredoc(content: string, variables: Variables): string {
  return new Expansion(content, variables, "\\", true).until("");
}
