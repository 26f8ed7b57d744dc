// biome-ignore lint/suspicious/noControlCharactersInRegex: it matches terminal colour codes
const COLOUR_CODES = /\u001b\[[\d;]*[A-Za-z]/g;

/**
 * Returns a line of a log as a reader sees it, without a terminal's colour codes. Node's
 * `stripVTControlCharacters` takes quadratic time on a repeated `ESC ]`, which any container can print.
 */
export function withoutColours(text: string): string {
  return text.replace(COLOUR_CODES, "");
}
