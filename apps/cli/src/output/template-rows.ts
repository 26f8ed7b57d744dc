import { compileTemplate } from "./go-template.js";
import { printable } from "./printable.js";
import { table } from "./table.js";

/** A row with Docker's field names. `labels` has the values for `{{.Label "NAME"}}`. */
export interface TemplateRow {
  readonly fields: Readonly<Record<string, unknown>>;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Docker's columns have at least this width, and this gap. */
const WIDTH_MIN = 10;
const GAP = 3;

/**
 * Formats rows as Docker's `--format` does. With `headings`, which has those that differ from their
 * field's name, a table is padded with spaces like Docker's.
 */
export function formatRows(
  format: string,
  rows: readonly TemplateRow[],
  known: readonly string[],
  headings?: Readonly<Record<string, string>>,
): string {
  const isTable = /^table\s/.test(format);
  const render = compileTemplate(
    (format === "json" ? "{{json .}}" : format.replace(/^table\s+/, ""))
      .replaceAll("\\t", "\t")
      .replaceAll("\\n", "\n"),
  );
  const titles = Object.fromEntries(
    known.map((one) => [one, headings?.[one] ?? one.toUpperCase()]),
  );
  const heading = (): string => render({ ...titles, Label: (name: string) => name.toUpperCase() });
  // An unknown field is an error even if there are no rows.
  if (rows.length === 0 && !format.includes("range")) heading();
  const lines = rows.map(({ fields, labels = {} }) => {
    const Label = (name: string): string => new Map(Object.entries(labels)).get(name) ?? "";
    const cells = Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === "string" && !/\bjson\b/.test(format) ? printable(value) : value,
    ]);
    return render({ ...Object.fromEntries(cells), Label });
  });
  if (!isTable) return lines.map((line) => `${line}\n`).join("");
  const cells = [heading(), ...lines].map((line) => line.split("\t"));
  return headings === undefined ? table(cells) : spaced(cells);
}

function spaced(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((most, row) => Math.max(most, (row[column]?.length ?? 0) + GAP), WIDTH_MIN),
  );
  const padded = (cell: string, column: number, row: readonly string[]): string =>
    column === row.length - 1 ? cell : cell.padEnd(widths[column] ?? 0);
  return rows.map((row) => `${row.map(padded).join("")}\n`).join("");
}
