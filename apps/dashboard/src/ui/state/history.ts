import type { DeploymentInfo, History, HistorySeries, ProjectRevision } from "@flotilla/client";
import { authorText } from "../format.js";

const METRICS = ["cpu", "memory", "disk", "restarts"] as const;
export type Metric = (typeof METRICS)[number];

/** A series with the name under which it is shown. */
export type Labelled = Pick<HistorySeries, Metric> & { readonly label: string };

/** A deployment on a chart. */
export interface Mark {
  readonly at: number;
  /** A few characters above the line. */
  readonly label: string;
  readonly text: string;
  readonly hasFailed?: boolean;
  /** The project and revision whose changes it links to. */
  readonly revision?: { readonly project: string; readonly number: number };
}

/** The deployments that the cluster remembers of a project. */
export interface ProjectPast {
  readonly project: string;
  readonly revisions: readonly ProjectRevision[];
  readonly deployments: readonly DeploymentInfo[];
}

/** Keeps the `max` series that come closest to the top in any metric, and adds up the rest. */
export function foremost(all: readonly Labelled[], max: number): Labelled[] {
  if (all.length <= max + 1) return [...all];
  const peak = (one: Labelled, metric: Metric): number => Math.max(...(one[metric] as number[]));
  const tops = METRICS.map((metric) => Math.max(1, ...all.map((one) => peak(one, metric))));
  const score = (one: Labelled): number =>
    METRICS.reduce((sum, metric, i) => sum + (peak(one, metric) / tops[i]!) ** 2, 0);
  const rest = all
    .map((one) => ({ one, score: score(one) }))
    .sort((a, b) => b.score - a.score)
    .slice(max)
    .map(({ one }) => one);
  const sum = (metric: Metric): (number | null)[] =>
    rest[0]![metric].map((_, i) => {
      const known = rest.flatMap((one) => one[metric][i] ?? []);
      return known.length === 0 ? null : known.reduce((a, b) => a + b);
    });
  const sums = {
    cpu: sum("cpu"),
    memory: sum("memory"),
    disk: sum("disk"),
    restarts: sum("restarts"),
  };
  return [...all.filter((one) => !rest.includes(one)), { label: `${rest.length} others`, ...sums }];
}

/**
 * Returns the deployments in a history's range, oldest first. The cluster keeps only the last revisions
 * of a project. For earlier times and other units, the marks come from the machines' counts of updates.
 */
export function marksOf(
  { since, stepMs, steps, series }: History,
  pasts: readonly ProjectPast[],
  labelOf: (series: HistorySeries) => string,
  service?: string,
): Mark[] {
  const marks = pasts.flatMap((past) => projectMarks(past, service, pasts.length > 1));
  const knownSince = new Map(pasts.map(({ project, revisions }) => [project, revisions[0]?.at]));
  for (let step = 0; step < steps; step++) {
    const at = since + step * stepMs;
    const updated = series.filter(
      ({ project = "", updates }) =>
        updates[step] && at + stepMs <= (knownSince.get(project) ?? Number.POSITIVE_INFINITY),
    );
    if (updated.length === 0) continue;
    marks.push({ at, label: "update", text: `Update of ${updated.map(labelOf).join(", ")}` });
  }
  return marks
    .filter(({ at }) => at >= since && at < since + steps * stepMs)
    .sort((a, b) => a.at - b.at);
}

function projectMarks(
  { project, revisions, deployments }: ProjectPast,
  service: string | undefined,
  namesProject: boolean,
): Mark[] {
  const of = namesProject ? ` of ${project}` : "";
  const failed = deployments.filter(
    ({ phase, services, revision }) =>
      phase === "failed" &&
      !revisions.some((one) => one.outcome && one.revision === revision) &&
      (!service || services.some((one) => one.service === service && one.failure)),
  );
  const done = revisions
    .filter(({ changed }) => !service || changed.includes(service))
    .map(({ revision, at, author, restores, changed, outcome }): Mark => {
      const rollback = restores ? ` (rollback to ${restores})` : "";
      const by = author ? ` by ${authorText(author)}` : "";
      const text = `Revision ${revision}${of}${rollback}${by}: ${changed.join(", ")}`;
      const link = { project, number: revision };
      const result = outcome && { text: `${text} (${outcome})`, hasFailed: outcome === "failed" };
      return { at, label: `r${revision}`, text, revision: link, ...result };
    });
  return [
    ...done,
    ...failed.map(({ at, action, author }) => {
      const text = `Failed ${action}${of} by ${authorText(author)}`;
      return { at, label: "failed", text, hasFailed: true };
    }),
  ];
}
