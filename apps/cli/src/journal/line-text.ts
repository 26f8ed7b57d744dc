import type { JournalLine } from "@flotilla/client";
import { printable, printableOutput } from "../output/printable.js";
import { longTime, shortTime } from "../output/times.js";

/** journalctl's output formats, plus YAML. JSON and YAML use the API's field names. */
export const JOURNAL_FORMATS = [
  "short",
  "short-iso",
  "short-precise",
  "short-unix",
  "verbose",
  "cat",
  "json",
  "json-pretty",
  "yaml",
] as const;
export type JournalFormat = (typeof JOURNAL_FORMATS)[number];

const micros = (ms: number): string => `${String(ms % 1_000).padStart(3, "0")}000`;

/** The timestamp formatter of each format. */
const TIMES = {
  short: shortTime,
  "short-iso": (ms: number) => new Date(ms).toISOString(),
  "short-precise": (ms: number) => `${shortTime(ms)}.${micros(ms)}`,
  "short-unix": (ms: number) => `${Math.floor(ms / 1_000)}.${micros(ms)}`,
} as const;

/** Further lines of a message are indented, so that they cannot pass for entries of their own. */
function messageText(message: string): string {
  return printableOutput(message).replace(/\n$/, "").replaceAll("\n", "\n        ");
}

/** Formats all fields of an entry, one per line, with journalctl's field names. */
function verboseText(line: JournalLine): string {
  const { timestamp, machine, cursor, unit, source, identifier, pid, priority, message } = line;
  const fields = {
    _MACHINE_ID: machine,
    _SYSTEMD_UNIT: unit,
    _TRANSPORT: source,
    SYSLOG_IDENTIFIER: identifier,
    ...(pid > 0 && { _PID: pid }),
    PRIORITY: priority,
    ...line.fields,
    MESSAGE: message,
  };
  const texts = Object.entries(fields).map(
    ([name, value]) => `    ${printable(name)}=${messageText(String(value))}`,
  );
  const time = longTime(timestamp).replace(" UTC", `.${micros(timestamp)} UTC`);
  return [`${time} [i=${cursor}]`, ...texts].join("\n");
}

/**
 * Formats an entry as journalctl does. `host` is the machine's name. `unit` is given if several
 * units are shown together.
 */
export function journalText(
  line: JournalLine,
  format: Exclude<JournalFormat, "json" | "yaml">,
  { host, unit }: { readonly host: string; readonly unit?: string | undefined },
): string {
  if (format === "json-pretty") return JSON.stringify(line, null, "\t");
  if (format === "cat") return line.message;
  if (format === "verbose") return verboseText(line);
  const time = TIMES[format](line.timestamp);
  const pid = line.pid > 0 ? `[${line.pid}]` : "";
  const whose = unit === undefined ? "" : `${unit} `;
  return `${time} ${host} ${whose}${printable(line.identifier)}${pid}: ${messageText(line.message)}`;
}
