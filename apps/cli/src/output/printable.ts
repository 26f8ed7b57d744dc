import { printable } from "@flotilla/internal";

export { printable };

/** Like {@link printable}, for a program's output: keeps lines and tabs, and drops colours. */
export function printableOutput(text: string): string {
  // Most lines of a log have nothing to replace, and one scan is cheaper than four.
  if (!/[^ -~]/.test(text)) return text;
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it matches terminal escape sequences.
  const plain = text.replaceAll(/\x1b\[[0-9;]*[mK]/g, "").replaceAll(/\r\n?/g, "\n");
  return plain.replaceAll(/[^\n\t]+/g, printable);
}

/** The colours that `painter` writes, or else a run of text without line feeds, tabs or escapes. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it matches terminal escape sequences.
const PAINTED_OR_PLAIN = /(\x1b\[(?:3[123]|90|97;40)m[^\p{Cc}]*\x1b\[0m)|\x1b|[^\n\t\x1b]+/gu;

/**
 * The last step before text is written to a stream. On a terminal, every control character is shown
 * as an escape, except line ends, tabs and the CLI's own colours. Pipes and files get the text as is.
 */
export function forStream(stream: { readonly isTTY?: boolean }, text: string): string {
  if (!stream.isTTY) return text;
  return text
    .replaceAll("\r\n", "\n")
    .replace(PAINTED_OR_PLAIN, (match, painted?: string) => painted ?? printable(match));
}
