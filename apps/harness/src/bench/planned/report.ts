import { median } from "../table.js";
import type { Result } from "./round.js";
import type { Tally } from "./writes.js";

const COUNTS: readonly (keyof Tally)[] = ["writes", "interrupted", "failed", "lost", "doubled"];

/** Returns a line with the figures, and one for each kind of failure. */
export function formatResult(result: Result): string {
  const counts = COUNTS.map((count) => `${result[count]} ${count}`).join(", ");
  const wait = `longest wait ${seconds(result.longestWaitMs)}`;
  const kinds = groupBy(result.failures, ({ failure = "" }) => failure.split("\n")[0]!);
  const details = [...kinds].map(([kind, writes]) => {
    const times = writes.map(({ sentAt }) => sentAt).sort();
    const servers = [...new Set(writes.map(({ server }) => server))].join(" ");
    return `  ${writes.length} sent from ${times[0]} to ${times.at(-1)} through ${servers}: ${kind}`;
  });
  return [`${result.side}, ${result.operation}: ${counts}, ${wait}`, ...details].join("\n");
}

/** Returns a Markdown table with the sums of all rounds. */
export function formatTable(results: readonly Result[]): string {
  const titles = ["side", "operation", "rounds", ...COUNTS, "longest wait", "in the median round"];
  const groups = groupBy(results, ({ side, operation }) => `${side} | ${operation}`);
  const rows = [...groups].map(([label, rounds]) => {
    const sums = COUNTS.map((count) => rounds.reduce((sum, round) => sum + round[count], 0));
    const waits = rounds.map(({ longestWaitMs }) => longestWaitMs);
    return [label, rounds.length, ...sums, seconds(Math.max(...waits)), seconds(median(waits))];
  });
  const lines = [titles, titles.map(() => "---"), ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    groups.set(key, [...(groups.get(key) ?? []), item]);
  }
  return groups;
}
