import { syntaxError } from "./errors.js";

/** Splits at white space outside quotes. Quotes and escapes stay in the words, for expansion. */
export function splitWords(text: string, escapeCharacter: string): string[] {
  const words: string[] = [];
  let word = "";
  let openQuote = "";
  for (let index = 0; index < text.length; index++) {
    const character = text[index]!;
    if (openQuote === "" && /\s/.test(character)) {
      if (word !== "") words.push(word);
      word = "";
      continue;
    }
    word += character;
    if (character === escapeCharacter && openQuote !== "'") word += text[++index] ?? "";
    else if (character === openQuote) openQuote = "";
    else if (openQuote === "" && (character === '"' || character === "'")) openQuote = character;
  }
  return word === "" ? words : [...words, word];
}

/** Removes quotes and backslashes from a word without expanding variables. */
export function unquote(word: string): string {
  return word.replace(
    /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/g,
    (_, single?: string, double?: string, escaped?: string) =>
      single ?? double?.replace(/\\(.)/g, "$1") ?? escaped!,
  );
}

/** Splits text into its first word and the rest. */
export function firstWord(text: string): [string, string] {
  const end = text.search(/\s|$/);
  return [text.slice(0, end), text.slice(end).trimStart()];
}

/** Parses the exec form (`["a", "b"]`). Returns undefined for the shell form. */
export function parseJsonArray(text: string): string[] | undefined {
  if (!text.startsWith("[")) return undefined;
  let items: unknown[];
  try {
    items = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (items.every((item) => typeof item === "string")) return items;
  throw syntaxError("a JSON array must contain only strings", 'write ["sleep", "1"]');
}
