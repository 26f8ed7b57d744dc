import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { UnitsError } from "../errors.js";
import { WORD_OPTIONS } from "../known-options.js";

/** Options for splitting words. systemd's settings use different combinations. */
export interface WordOptions {
  /** Remove quotes. Default true. */
  readonly unquote?: boolean;
  /** Interpret C escapes such as `\n` and `\x41`. Default true. If false, `\c` becomes `c`. */
  readonly unescape?: boolean;
  /** Keep backslashes as they are, as dependency lists do. */
  readonly retainEscape?: boolean;
  /** Keep unknown escapes as they are rather than failing. */
  readonly relaxEscapes?: boolean;
  /** Accept a missing closing quote at the end of the text. */
  readonly relaxQuotes?: boolean;
}

/** A word and its offsets in the text, including quotes. */
export interface Word {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** A problem found by `nextWord`. `index` is the position of the quote or backslash. */
export interface WordProblem {
  readonly problem: "quote" | "escape";
  readonly index: number;
}

/**
 * Reads one word at `from` by systemd's quoting rules (systemd.syntax(7), "Quoting"): `'…'` and
 * `"…"` open and close anywhere in a word. Undefined at the end of the text.
 *
 * @example
 * ```ts
 * nextWord("a 'b c'", 1); // { text: "b c", start: 2, end: 7 }
 * ```
 */
export function nextWord(
  text: string,
  from: number,
  options: WordOptions = {},
): Word | WordProblem | undefined {
  let at = from;
  while (at < text.length && isBlank(text.charCodeAt(at))) at++;
  if (at === text.length) return undefined;
  const start = at;
  const plain = plainEnd(text, at);
  if (plain !== -1) return { text: text.slice(at, plain), start, end: plain };
  const { unquote = true, unescape: undo = true, retainEscape = false } = options;
  const { relaxEscapes = false, relaxQuotes = false } = options;
  let word = "";
  let quote = "";
  let opened = at;
  for (; at < text.length; at++) {
    const char = text[at]!;
    if (char === "\\" && !retainEscape) {
      if (at + 1 === text.length) {
        if (relaxEscapes && quote === "") word += "\\";
        else if (!relaxQuotes) return { problem: "escape", index: at };
        continue;
      }
      const escaped = undo ? readEscape(text, at) : { text: text[at + 1]!, length: 2 };
      if (escaped !== undefined) {
        word += escaped.text;
        at += escaped.length - 1;
      } else if (relaxEscapes) {
        word += `\\${text[++at]!}`;
      } else {
        return { problem: "escape", index: at };
      }
    } else if (char === quote) {
      quote = "";
    } else if (quote === "" && unquote && (char === "'" || char === '"')) {
      quote = char;
      opened = at;
    } else if (quote === "" && isBlank(text.charCodeAt(at))) {
      break;
    } else {
      const end = literalEnd(text, at + 1, quote !== "");
      word += text.slice(at, end);
      at = end - 1;
    }
  }
  if (quote !== "" && !relaxQuotes) return { problem: "quote", index: opened };
  return { text: decodeBytes(word), start, end: at };
}

/** A space, a tab or a line end. */
function isBlank(code: number): boolean {
  return code === 32 || code === 9 || code === 10 || code === 13;
}

/** Fast path: returns the end of a word without quotes or backslashes, or -1 for other words. */
function plainEnd(text: string, from: number): number {
  const end = literalEnd(text, from, false);
  return end === text.length || isBlank(text.charCodeAt(end)) ? end : -1;
}

/** Finds the next quote, backslash or (unless `quoted`) whitespace, or else the end of the text. */
function literalEnd(text: string, from: number, quoted: boolean): number {
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 34 || code === 39 || code === 92) return at;
    if (!quoted && isBlank(code)) return at;
  }
  return text.length;
}

/**
 * Splits a value into words, removing quotes and interpreting escapes.
 *
 * @throws UnitsError "invalid-quoting"
 *
 * @example
 * ```ts
 * splitWords(`a "b c" d\\x41`); // ["a", "b c", "dA"]
 * ```
 */
export function splitWords(text: string, options: WordOptions = {}): string[] {
  warnOfUnknownOptions("splitWords", options, WORD_OPTIONS);
  const words: string[] = [];
  for (let at = 0; ;) {
    const word = nextWord(text, at, options);
    if (word === undefined) return words;
    if ("problem" in word) {
      const what = word.problem === "quote" ? "A quote is not closed" : "Unknown escape sequence";
      throw new UnitsError("invalid-quoting", `${what}: ${JSON.stringify(text)}.`);
    }
    words.push(word.text);
    at = word.end;
  }
}

/**
 * Interprets the C escapes in a text and preserves whitespace. Returns undefined for an unknown
 * escape. `nul` allows `\0`, which is valid only in data.
 *
 * @example
 * ```ts
 * unescapeText("a\\x41"); // "aA"
 * ```
 */
export function unescapeText(
  text: string,
  { nul = false }: { readonly nul?: boolean } = {},
): string | undefined {
  let result = "";
  for (let at = 0; at < text.length;) {
    if (text[at] !== "\\") {
      result += text[at++];
      continue;
    }
    const escaped = at + 1 < text.length ? readEscape(text, at, nul) : undefined;
    if (escaped === undefined) return undefined;
    result += escaped.text;
    at += escaped.length;
  }
  return decodeBytes(result);
}

const SIMPLE: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
  "'": "'",
  s: " ",
};

/**
 * Escaped bytes above 0x7f (`\xHH`, `\nnn`) are stored as private-use characters until the word is
 * complete, because several of them can form one UTF-8 character.
 */
const BYTE_BASE = 0x10f700;

function readEscape(
  text: string,
  at: number,
  nul = false,
): { text: string; length: number } | undefined {
  const char = text[at + 1]!;
  const simple = SIMPLE[char];
  if (simple !== undefined) return { text: simple, length: 2 };
  if (char >= "0" && char <= "7") {
    const digits = text.slice(at + 1, at + 4);
    return /^[0-3][0-7]{2}$/.test(digits) ? byte(Number.parseInt(digits, 8), nul) : undefined;
  }
  const length = HEX_DIGITS[char];
  if (length === undefined) return undefined;
  const digits = text.slice(at + 2, at + 2 + length);
  if (digits.length < length || !/^[0-9a-fA-F]+$/.test(digits)) return undefined;
  const value = Number.parseInt(digits, 16);
  if (char === "x") return byte(value, nul);
  if (value === 0 || value > 0x10ffff || (value >= 0xd800 && value <= 0xdfff)) return undefined;
  return { text: String.fromCodePoint(value), length: 2 + length };
}

const HEX_DIGITS: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 };

/** Both `\xHH` and `\nnn` are four characters long. */
function byte(value: number, nul: boolean): { text: string; length: number } | undefined {
  if (value === 0 && !nul) return undefined;
  const text = value < 0x80 ? String.fromCharCode(value) : String.fromCodePoint(BYTE_BASE + value);
  return { text, length: 4 };
}

/** Decodes runs of escaped bytes as UTF-8. */
function decodeBytes(word: string): string {
  if (!word.includes("\udbfd")) return word;
  return word.replace(/[\u{10f780}-\u{10f7ff}]+/gu, (run) => {
    const bytes = [...run].map((char) => char.codePointAt(0)! - BYTE_BASE);
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(new Uint8Array(bytes));
  });
}
