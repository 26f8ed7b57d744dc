import type { AuditEntry } from "@flotilla/client";
import type { Command } from "commander";
import type { Context, ContextOf } from "../command-context.js";
import { CliError } from "../errors.js";
import { timeOption } from "../options/span-option.js";
import { withFormat } from "../output/format-option.js";
import { type Columns, rowsText } from "../output/rows.js";
import { shortTime } from "../output/times.js";

interface AuditOptions {
  readonly project?: string;
  readonly caller?: string;
  readonly since?: string;
  readonly until?: string;
  readonly lines?: string;
}

const LINES = "50";
/** More than the trail holds. */
const ALL = 1_000_000;

const COLUMNS: Columns<AuditEntry> = {
  time: ({ time }) => shortTime(time),
  caller: ({ caller }) => caller,
  project: ({ project = "" }) => project,
  action: ({ action }) => action,
  target: ({ target }) => target,
  outcome: ({ outcome, error, count }) =>
    `${outcome}${outcome === "failed" && error ? `: ${error}` : ""}${count ? ` (${count} times)` : ""}`,
  details: ({ details = "" }) => details,
  address: ({ address = "" }) => address,
  machine: ({ machine }) => machine,
  route: ({ route = "" }) => route,
};
const WIDE_ONLY = ["address", "machine", "route"];

/** Adds `flotilla audit`. */
export function addAudit(program: Command, context: ContextOf): void {
  withFormat(program.command("audit"))
    .description("show who changed, ran or exported what, and who was refused")
    .option("-p, --project <name>", "show only the entries of this project")
    .option("--caller <name>", "show only the entries of this token or certificate")
    .option("--since <time>", 'earliest time, such as "2026-01-31 14:00" or 2h')
    .option("--until <time>", "latest time, in the same form")
    .option(
      "-n, --lines <n>",
      `number of recent entries, or all (default: ${LINES}; all with --since)`,
    )
    .option("--no-legend", "omit the heading")
    .action((options: AuditOptions, command: Command) => audit(context(command), options));
}

async function audit({ api, output }: Context, options: AuditOptions): Promise<void> {
  const { project, caller, since, until } = options;
  const lines = options.lines ?? (since === undefined ? LINES : "all");
  if (lines !== "all" && !/^\d{1,9}$/.test(lines)) {
    throw new CliError(`--lines: "${lines}" is neither a number nor "all"`, { exitCode: 2 });
  }
  const entries = await api.audit({
    ...(project === undefined ? {} : { project }),
    ...(caller === undefined ? {} : { caller }),
    ...(since === undefined ? {} : { since: Math.max(0, timeOption("--since", since)) }),
    ...(until === undefined ? {} : { until: Math.max(0, timeOption("--until", until)) }),
    limit: lines === "all" ? ALL : Number(lines),
  });
  const fields = Object.keys(COLUMNS).filter((name) => output.wide || !WIDE_ONLY.includes(name));
  await output.show(entries, (rows) => rowsText(rows, COLUMNS, fields, output));
}
