import { median } from "../table.js";
import type { Result } from "./round.js";

/** One round of one cell on one side. */
export interface Run {
  /** The names of the side, the server and the check. */
  readonly labels: readonly string[];
  readonly upMs: number;
  /** NaN until it is measured. */
  ownRestartMs: number;
  readonly results: Result[];
}

const LABELS = ["side", "server", "check"];
const COUNTS = {
  writes: "requests",
  failed: "failed",
  interrupted: "open transactions",
  longFailed: "long connections",
  lost: "lost",
  doubled: "doubled",
} as const;
const COUNT_KEYS = Object.keys(COUNTS) as (keyof typeof COUNTS)[];

/** Returns a line with the figures, and one for each kind of failure. */
export function formatResult(result: Result): string {
  const counts = COUNT_KEYS.map((key) => `${result[key]} ${COUNTS[key]}`).join(", ");
  const wait = `longest wait ${seconds(result.longestWaitMs)}`;
  const kinds = Map.groupBy(result.failures, ({ failure = "" }) => failure.split("\n")[0]!);
  const details = [...kinds].map(([kind, writes]) => {
    const times = writes.map(({ sentAt }) => sentAt).sort();
    const servers = [...new Set(writes.map(({ server }) => server))].join(" ");
    return `  ${writes.length} sent from ${times[0]} to ${times.at(-1)} through ${servers}: ${kind}`;
  });
  return [`${result.operation}: ${counts}, ${wait}`, ...details].join("\n");
}

/** Returns two Markdown tables: the sums of each operation's rounds, and the median times of each cell. */
export function formatTables(runs: readonly Run[]): string {
  const cells = [...Map.groupBy(runs, ({ labels }) => labels.join()).values()];
  const waits = ["longest wait", "in the median round"];
  const counts = [...LABELS, "operation", "rounds", ...Object.values(COUNTS), ...waits];
  const times = [...LABELS, "first up", "own stop and start", "wait in quiet-update", "excess"];
  return [table(counts, cells.flatMap(operationRows)), table(times, cells.map(timesRow))].join(
    "\n\n",
  );
}

type Row = readonly (string | number)[];

function operationRows(runs: readonly Run[]): Row[] {
  const results = runs.flatMap(({ results }) => results);
  return [...Map.groupBy(results, ({ operation }) => operation)].map(([operation, rounds]) => {
    const sums = COUNT_KEYS.map((key) => rounds.reduce((sum, round) => sum + round[key], 0));
    const waits = rounds.map(({ longestWaitMs }) => longestWaitMs);
    const times = [Math.max(...waits), median(waits)].map(seconds);
    return [...runs[0]!.labels, operation, rounds.length, ...sums, ...times];
  });
}

function timesRow(runs: readonly Run[]): Row {
  const upMs = median(runs.map((run) => run.upMs));
  const ownMs = median(runs.map((run) => run.ownRestartMs));
  const results = runs.flatMap(({ results }) => results);
  const quiet = results.filter(({ operation }) => operation === "quiet-update");
  const waitMs = median(quiet.map(({ longestWaitMs }) => longestWaitMs));
  return [...runs[0]!.labels, ...[upMs, ownMs, waitMs, waitMs - ownMs].map(seconds)];
}

function table(titles: readonly string[], rows: readonly Row[]): string {
  const lines = [titles, titles.map(() => "---"), ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Formats a time. One that was not measured stays empty. */
export function seconds(ms: number): string {
  return Number.isNaN(ms) ? "" : `${(ms / 1_000).toFixed(1)} s`;
}
