/** A Unicode character that resembles a syntax character but has no special meaning. */
export interface Lookalike {
  readonly index: number;
  /** A description of the character that it resembles. */
  readonly plain: string;
}

const BLANK = /[\u00a0\u2000-\u200b\u202f\u2060\u3000\ufeff]/;
/** These are reported only at the start of a word. Elsewhere they are ordinary punctuation. */
const MARKS: readonly (readonly [RegExp, string])[] = [
  [/[“”„‟]/, 'the quote "'],
  [/[‘’‚‛]/, "the quote '"],
  [/[‐-―−]/, "the sign -"],
];

/** Finds the first unquoted lookalike, as pasted from word processors and web pages. */
export function findLookalike(value: string): Lookalike | undefined {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: ASCII begins there
  if (/^[\x00-\x7f]*$/.test(value)) return undefined;
  let quote = "";
  for (let index = 0; index < value.length; index++) {
    const char = value[index]!;
    if (quote !== "") {
      if (char === quote) quote = "";
    } else if (char === '"' || char === "'") {
      quote = char;
    } else if (char > "~") {
      if (BLANK.test(char)) return { index, plain: "a space" };
      const begins = /[\s=]/.test(value[index - 1] ?? " ") && /\S/.test(value[index + 1] ?? " ");
      const mark = begins ? MARKS.find(([pattern]) => pattern.test(char)) : undefined;
      if (mark !== undefined) return { index, plain: mark[1] };
    }
  }
  return undefined;
}
