/** Shows control characters as escapes, so that text from an image cannot control a terminal. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length > 2 ? `\\u${code}` : `\\x${code.padStart(2, "0")}`;
  });
}

/** Like {@link printable}, for a program's output: keeps lines and tabs, and drops colours. */
export function printableOutput(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: it matches terminal escape sequences.
  const plain = text.replaceAll(/\x1b\[[0-9;]*[mK]/g, "").replaceAll(/\r\n?/g, "\n");
  return plain.replaceAll(/[^\n\t]+/g, printable);
}

/** Returns the first 12 digits of a digest. */
export function shortDigest(digest: string): string {
  return printable(digest.replace(/^sha\d+:/, "").slice(0, 12));
}
