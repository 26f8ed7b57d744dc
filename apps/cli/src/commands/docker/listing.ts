import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { printable } from "../../output/printable.js";
import { formatRows } from "../../output/template-rows.js";

/** The options of Docker's listings. */
export interface ListOptions {
  readonly all?: boolean;
  readonly filter?: readonly string[];
  readonly format?: string;
  readonly quiet?: boolean;
  readonly trunc?: boolean;
}

/** Defines one of Docker's listings. */
export interface Listing<T> {
  /** The fields of the default table, with their headings. */
  readonly columns: Readonly<Record<string, string>>;
  /** `--quiet` prints the first field. */
  readonly fields: Readonly<Record<string, (item: T, isShort: boolean) => string>>;
  readonly filters?: Readonly<Record<string, (item: T, value: string) => boolean>>;
}

type Labelled = object & { readonly labels?: Readonly<Record<string, string>> };

/** Prints the items that pass `--filter`: one value of each key must match, and every label. */
export function printList<T extends Labelled>(
  { output }: Context,
  items: readonly T[],
  { columns, fields, filters = {} }: Listing<T>,
  { filter = [], quiet, trunc = true, format = "table" }: ListOptions,
): Promise<void> {
  const tests = filter.map((text) => {
    const [, key = "", value = ""] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
    const test = Object.hasOwn(filters, key) ? filters[key] : undefined;
    if (test !== undefined) return { group: key === "label" ? text : key, value, test };
    const hint = `write KEY=VALUE, with one of the keys ${Object.keys(filters).join(", ")}`;
    throw new CliError(printable(`cannot filter by ${text}`), { hint });
  });
  const passes = (item: T, group: string): boolean =>
    tests.some((one) => one.group === group && one.test(item, one.value));
  const rows = items
    .filter((item) => tests.every(({ group }) => passes(item, group)))
    .map((item) => {
      const values = Object.entries(fields).map(([name, read]) => [name, read(item, trunc)]);
      return { fields: Object.fromEntries(values), labels: item.labels ?? {} };
    });
  const known = Object.keys(fields);
  const usual = `table {{.${Object.keys(columns).join("}}\t{{.")}}}`;
  const template = quiet ? `{{.${known[0]}}}` : format === "table" ? usual : format;
  return output.write(formatRows(template, rows, known, columns));
}

/** Tests the filter `label=NAME` or `label=NAME=VALUE`. */
export function hasLabel({ labels = {} }: Labelled, wanted: string): boolean {
  return Object.entries(labels).some((pair) => [pair[0], pair.join("=")].includes(wanted));
}

/** Tests the filter `name=PATTERN`, which is a regular expression. */
export function hasName({ name }: { readonly name: string }, pattern: string): boolean {
  return new RegExp(pattern.replace(/^\^?\//, "^")).test(name);
}
