/** Collects the values of a repeated option. */
export function collect(value: string, previous: readonly string[] = []): string[] {
  return [...previous, value];
}

/** Parses `NAME=VALUE` options. A bare `NAME` takes its value from `fallback`, if it is there. */
export function assignments(
  words: readonly string[] = [],
  fallback: Readonly<Record<string, string | undefined>> = {},
): Record<string, string> {
  const pairs = words.flatMap((word) => {
    const at = word.indexOf("=");
    const value = at === -1 ? fallback[word] : word.slice(at + 1);
    return value === undefined ? [] : [[at === -1 ? word : word.slice(0, at), value]];
  });
  return Object.fromEntries(pairs);
}
