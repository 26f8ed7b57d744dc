/**
 * A parsed list such as SystemCallFilter=. The first line makes it an allow list or, with `~`, a
 * deny list. Later lines add or remove names.
 */
export interface AccessList {
  readonly allows: boolean;
  /** Each name with its suffix after a colon, which is the error for a denied call. */
  readonly names: ReadonlyMap<string, string | undefined>;
}

/** Returns undefined if there are no lines. `expand` resolves a word; by default, to itself. */
export function accessList(
  lines: readonly string[],
  expand: (word: string) => readonly string[] = (word) => [word],
): AccessList | undefined {
  const [first] = lines;
  if (first === undefined) return undefined;
  const allows = !first.startsWith("~");
  const names = new Map<string, string | undefined>();
  for (const line of lines) {
    const adds = line.startsWith("~") !== allows;
    for (const word of line.replace(/^~/, "").split(/\s+/).filter(Boolean)) {
      const [name = "", detail] = word.split(":");
      for (const one of expand(name)) {
        if (adds) names.set(one, detail);
        else names.delete(one);
      }
    }
  }
  return { allows, names };
}
