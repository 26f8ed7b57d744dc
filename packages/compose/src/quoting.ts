import { quoteWord } from "@flotilla/units";

/** Control characters, line separators and noncharacters, which a unit file cannot contain. */
const UNSAFE = /[\p{Cc}\u2028\u2029\ufeff\p{Noncharacter_Code_Point}]/gu;

/** Quotes one word of a key that refuses anything that looks like a variable. */
export function quotePath(word: string): string {
  const quoted = quoteWord(word);
  if (!quoted.includes("$")) return quoted;
  return (quoted.startsWith('"') ? quoted : `"${quoted}"`).replaceAll("$", "\\x24");
}

/** Writes a command as the JSON array that Entrypoint= and HealthCmd= accept. */
export function quoteJson(words: readonly string[]): string {
  return JSON.stringify(words)
    .replace(/[%$]/g, "$&$&")
    .replace(UNSAFE, (character) =>
      character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
    );
}

/** Writes the value of a key that takes no quotes. Returns undefined if it cannot be written. */
export function plainValue(value: string): string | undefined {
  const isUnsafe = value.search(UNSAFE) !== -1 || /^$|^[\s"]|[\s\\]$/.test(value);
  return isUnsafe ? undefined : value.replaceAll("%", "%%");
}

/** Returns false for text that no process can receive: a NUL or an unpaired surrogate. */
export function isPassable(text: string): boolean {
  return !text.includes("\0") && !/\p{Cs}/u.test(text);
}
