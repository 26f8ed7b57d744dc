import type { History, HistorySeries } from "@flotilla/client";
import type { HistoryFiles, Visitor } from "./files.js";
import { METRICS, type Metric } from "./sample.js";
import { type Selection, type SeriesName, seriesNamer } from "./selection.js";

/** The most series in a response. */
export const SERIES_MAX = 100;
/** The most series that a machine computes. One-off containers can have any number of names. */
const BUILDERS_MAX = 2_000;
/** Tolerates the difference between the clocks of a machine and of the manager that created a project. */
const SKEW_MS = 600_000;

/** The series of one machine, or of several. */
export type Part = Pick<History, "series" | "truncated">;
type Values = (number | null)[];

/** Reads a machine's series from its files. */
export async function readSeries(
  files: HistoryFiles,
  selection: Selection,
  machine: string,
  signal?: AbortSignal,
): Promise<Part> {
  const { since, stepMs, steps, project } = selection;
  const nameOf = seriesNamer(selection, machine);
  const builders = new Map<string, SeriesBuilder>();
  let truncated = false;
  // Restoring a snapshot of the store rewinds its revisions, so those alone do not identify a project.
  const from = Math.max(since, (project?.createdAt ?? 0) - SKEW_MS);
  await files.scan(
    { since: from, until: since + steps * stepMs },
    (subject) => {
      const name = nameOf(subject);
      if (name === undefined) return undefined;
      const key = keyOf(name);
      if (!builders.has(key)) {
        if (builders.size < BUILDERS_MAX) builders.set(key, new SeriesBuilder(name, selection));
        else truncated = true;
      }
      return builders.get(key)?.add;
    },
    signal,
  );
  return largest({ series: [...builders.values()].flatMap((one) => one.finish()), truncated });
}

/** Adds up the series of the same name from several machines. */
export function mergeParts(parts: readonly Part[]): Part {
  const merged = new Map<string, HistorySeries>();
  for (const one of parts.flatMap(({ series }) => series)) {
    const known = merged.get(keyOf(one));
    const sums =
      known && byMetric((metric) => known[metric].map((value, i) => plus(value, one[metric][i])));
    merged.set(keyOf(one), { ...one, ...sums });
  }
  const truncated = parts.some((part) => part.truncated);
  return largest({ series: [...merged.values()], truncated });
}

/** Sums the samples of each instant, and then combines the instants of each step. */
class SeriesBuilder {
  readonly #name: SeriesName;
  readonly #selection: Selection;
  readonly #values: Record<Metric, Values>;
  /** The number of instants in each step that have a CPU value. */
  readonly #counts: number[];
  readonly #sums: Values = METRICS.map(() => null);
  #time: number | undefined;

  constructor(name: SeriesName, selection: Selection) {
    this.#name = name;
    this.#selection = selection;
    this.#values = byMetric(() => Array(selection.steps).fill(null));
    this.#counts = Array(selection.steps).fill(0);
  }

  readonly add: Visitor = (time, values) => {
    if (time !== this.#time) this.#endInstant();
    this.#time = time;
    for (let i = 0; i < METRICS.length; i++) this.#sums[i] = plus(this.#sums[i], values[i + 1]);
  };

  /** Returns nothing if no sample was added. */
  finish(): HistorySeries[] {
    if (this.#time === undefined) return [];
    this.#endInstant();
    const { cpu, memory, disk, ...counts } = this.#values;
    const bytes = (kib: number | null): number | null => kib && kib * 1024;
    const means = cpu.map((sum, i) => sum && Math.round(sum / this.#counts[i]!));
    return [
      { ...this.#name, cpu: means, memory: memory.map(bytes), disk: disk.map(bytes), ...counts },
    ];
  }

  #endInstant(): void {
    if (this.#time === undefined) return;
    const step = Math.floor((this.#time - this.#selection.since) / this.#selection.stepMs);
    METRICS.forEach((metric, i) => {
      const value = this.#sums[i];
      if (typeof value !== "number") return;
      const values = this.#values[metric];
      const known = values[step] ?? 0;
      const isLevel = metric === "memory" || metric === "disk";
      values[step] = isLevel ? Math.max(known, value) : known + value;
      if (metric === "cpu") this.#counts[step]!++;
    });
    this.#sums.fill(null);
  }
}

/** Keeps the series that come closest to the top in any metric. */
function largest({ series, truncated }: Part): Part {
  const peaks = series.map((one) =>
    METRICS.map((metric) => Math.max(...(one[metric] as number[]))),
  );
  const tops = METRICS.map((_, i) => peaks.reduce((top, own) => Math.max(top, own[i]!), 1));
  const kept = series
    .map((one, n) => ({ one, score: Math.max(...peaks[n]!.map((peak, i) => peak / tops[i]!)) }))
    .sort((a, b) => b.score - a.score)
    .slice(0, SERIES_MAX)
    .map(({ one }) => one)
    .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  return { series: kept, truncated: truncated || kept.length < series.length };
}

function keyOf({ type, name, project = "" }: SeriesName): string {
  return `${project} ${name} ${type}`;
}

function plus(a: number | null | undefined, b: unknown): number | null {
  return typeof b === "number" ? (a ?? 0) + b : (a ?? null);
}

function byMetric(valuesOf: (metric: Metric) => Values): Record<Metric, Values> {
  const entries = METRICS.map((metric) => [metric, valuesOf(metric)]);
  return Object.fromEntries(entries) as Record<Metric, Values>;
}
