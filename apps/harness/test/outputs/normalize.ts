// Removes from a command's output what differs between two runs.

/** The lines that only a slow run has, or of which it has more. */
const TIMED_LINES = [
  /^ {2}.*: still (starting|stopping|stopped|being)\b/,
  /^(\S+: )?waiting for /,
  /^ {2}(\S+: )?(downloading|unpacking) /,
  // Docker's progress for each layer. Without it, the limit for Flotilla's output is stricter.
  /^ [0-9a-f]{12} /,
];

const VARYING: readonly [RegExp, string][] = [
  [/\b[A-Z][a-z]{2} \d{4}-\d\d-\d\d \d\d:\d\d:\d\d \S+?\b/g, "TIME"],
  [/\b[A-Z][a-z]{2} +\d+ \d\d:\d\d:\d\d\b/g, "TIME"],
  [/(?<!up to )\b(\d+|About an?|Less than a) (second|minute|hour|day|year)s?\b/g, "DURATION"],
  [/\b(\d+(h|min|m|s) ?)+(?<! )(?=\s)|\b[\d.]+ s\b/g, "DURATION"],
  [/\b[\d.]+(B|K|M|kB|MB)\b/g, "SIZE"],
  [/\b([0-9a-f]{64}|[0-9a-f]{12}|[0-9a-f]{8})\b/g, "ID"],
];

/** Returns the output with placeholders for times, IDs and sizes, and with its columns aligned again. */
export function normalize(output: string): string {
  const lines = (output.match(/.*\n/g) ?? [])
    .filter((line) => !TIMED_LINES.some((pattern) => pattern.test(line)))
    .map((line) => VARYING.reduce((text, [pattern, word]) => text.replace(pattern, word), line));
  const rows = lines.map((line) => line.trimEnd().split(/\t+|(?<=\S) {2,}/));

  // Neighbouring lines that have several cells form a table.
  const tables: string[][][] = [];
  for (const [index, row] of rows.entries()) {
    if (row.length > 1 && rows[index - 1]?.length > 1) tables.at(-1).push(row);
    else tables.push([row]);
  }
  return tables.map(aligned).join("");
}

function aligned(given: readonly string[][]): string {
  // The empty cell in `docker ps` is that of the ports, before the name.
  const [heading] = given;
  const lacksPorts = (row: string[]) => heading.at(-1) === "NAMES" && row.length < heading.length;
  const rows = given.map((row) => (lacksPorts(row) ? row.toSpliced(-1, 0, "") : row));
  const widthOf = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widthOf(column))));
  return lines.map((cells) => `${cells.join("  ").trimEnd()}\n`).join("");
}
