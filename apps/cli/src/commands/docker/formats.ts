/** Formats a size as Docker does, such as `4.26MB`, or `4.063MiB` if it is `binary`. */
export function dockerSize(bytes: number, binary = false): string {
  const base = binary ? 1_024 : 1_000;
  const units = binary ? ["B", "KiB", "MiB", "GiB", "TiB"] : ["B", "kB", "MB", "GB", "TB"];
  const power = units.findLastIndex((_, index) => index === 0 || bytes >= base ** index);
  return `${Number((bytes / base ** power).toPrecision(binary ? 4 : 3))}${units[power]}`;
}

/** Creates a map that a template visits in Go's order. */
export function sortedMap<T>(record: Readonly<Record<string, T>> | null = {}): Map<string, T> {
  return new Map(Object.entries(record ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)));
}
