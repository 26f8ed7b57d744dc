import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { table } from "../../output/table.js";

/** A row with Docker's field names. `Label` has the values for `{{.Label "NAME"}}`. */
export interface TemplateRow {
  readonly fields: Readonly<Record<string, unknown>>;
  readonly labels: Readonly<Record<string, string>>;
}

const ACTION = /\{\{\s*(.*?)\s*\}\}/g;
const FIELD = /^(json\s+)?\.(\w*)(?:\s+"([^"]*)")?$/;

/**
 * Formats rows as Docker's `--format` does. Of Go's templates it knows `{{.Field}}`,
 * `{{json .Field}}`, `{{json .}}` and `{{.Label "NAME"}}`.
 */
export function formatRows(
  format: string,
  rows: readonly TemplateRow[],
  known: readonly string[],
): string {
  const isTable = /^table\s/.test(format);
  const template = (format === "json" ? "{{json .}}" : format.replace(/^table\s+/, ""))
    .replaceAll("\\t", "\t")
    .replaceAll("\\n", "\n");
  const render = (value: (field: string, label: string, isJson: boolean) => string): string =>
    template.replaceAll(ACTION, (whole, action: string) => {
      const [, json, field, label] = FIELD.exec(action) ?? [];
      const isKnown =
        label === undefined
          ? known.includes(field ?? "") || (json && field === "")
          : field === "Label";
      if (isKnown) return value(field ?? "", label ?? "", json !== undefined);
      throw new CliError(`--format: cannot evaluate ${whole}`, {
        hint: `use {{.Label "NAME"}}, {{json .}} or the fields ${known.join(", ")}`,
        exitCode: 2,
      });
    });
  const heading = render((field, label) => (label || field).toUpperCase());
  const lines = rows.map(({ fields, labels }) =>
    render((field, label, isJson) => {
      const own = field === "Label" ? labels : fields;
      const key = label || field;
      const value = key === "" ? fields : Object.hasOwn(own, key) ? own[key] : "";
      return isJson || typeof value === "object" ? JSON.stringify(value) : printable(`${value}`);
    }),
  );
  if (isTable) return table([heading, ...lines].map((line) => line.split("\t")));
  return lines.map((line) => `${line}\n`).join("");
}
