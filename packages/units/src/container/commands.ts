/** Distinguishes a JSON array from a shell command such as `[ -f /ready ]`. */
export function isJsonArray(text: string): boolean {
  return /^\[\s*["'\]]/.test(text) && !/^\[\s+"[^"]*"\s+[^\s,\]]/.test(text);
}

/** Parses a JSON array of strings; undefined for anything else. */
export function parseJsonWords(text: string): readonly string[] | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) && value.every((word) => typeof word === "string")
      ? value
      : undefined;
  } catch {
    return undefined;
  }
}

/** Entrypoint= as podman reads it: a JSON array, or one program. */
export function entrypointOf(text: string): readonly string[] {
  return parseJsonWords(text) ?? (text === "" ? [] : [text]);
}

/**
 * Converts the `Test` of an image's health check to an argument vector, which is empty for `NONE`.
 *
 * @example
 * ```ts
 * healthTestCommand(["CMD-SHELL", "pg_isready"]); // ["/bin/sh", "-c", "pg_isready"]
 * ```
 */
export function healthTestCommand(test: readonly string[]): readonly string[] {
  const [kind = "NONE", ...rest] = test;
  if (kind.toUpperCase() === "NONE") return [];
  if (kind === "CMD-SHELL") return ["/bin/sh", "-c", rest.join(" ")];
  return kind === "CMD" ? rest : test;
}

/** HealthCmd= as podman reads it: a JSON array, `none`, or a shell command. */
export function healthCommandOf(text: string): readonly string[] {
  const words = parseJsonWords(text);
  if (words !== undefined) {
    // Podman gives a single element to a shell. A plain word needs none, which its image may lack.
    const isShellCommand = words.length === 1 && /[^\w./@+:,-]/.test(words[0]!);
    return healthTestCommand(isShellCommand ? ["CMD-SHELL", ...words] : words);
  }
  if (/^(?:none)?$/i.test(text)) return [];
  if (/^CMD\s/.test(text)) return text.split(/\s+/).slice(1);
  return ["/bin/sh", "-c", text.replace(/^CMD-SHELL\s+/, "")];
}
