import type { Histogram } from "./histogram.js";

/** Prometheus' text format 0.0.4. */
export const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [labels: Labels, value: number];

/** A metric and its current samples, in the JSON form of prom-client. */
export interface Family {
  readonly type: "gauge" | "counter" | "histogram";
  readonly name: string;
  readonly help: string;
  readonly values: readonly {
    readonly labels: Labels;
    readonly value: number;
    readonly metricName?: string;
  }[];
}

/** A sample without labels. */
export const one = (value: number): readonly Sample[] => [[{}, value]];

export const gauge = (name: string, help: string, samples: readonly Sample[]): Family =>
  family("gauge", name, help, samples);

export const counter = (name: string, help: string, samples: readonly Sample[]): Family =>
  family("counter", name, help, samples);

export function histogram(
  name: string,
  help: string,
  measured: readonly (readonly [Labels, Histogram])[],
): Family {
  const values = measured.flatMap(([labels, observed]) => {
    const counts = observed.cumulated();
    return [
      ...counts.map((value, at) => {
        const le = String(observed.bounds[at] ?? "+Inf");
        return { metricName: `${name}_bucket`, labels: { ...labels, le }, value };
      }),
      { metricName: `${name}_sum`, labels, value: observed.sum },
      { metricName: `${name}_count`, labels, value: counts.at(-1) ?? 0 },
    ];
  });
  return { type: "histogram", name, help, values };
}

/** Formats metrics for Prometheus. The first scrape loads prom-client, so startup does not pay for it. */
export async function exposition(families: readonly Family[]): Promise<string> {
  const { default: prometheus } = await import("prom-client");
  const snapshot = families.map((each) => ({ ...each, aggregator: "first" }));
  return await prometheus.AggregatorRegistry.aggregate([snapshot]).metrics();
}

function family(
  type: Family["type"],
  name: string,
  help: string,
  samples: readonly Sample[],
): Family {
  return { type, name, help, values: samples.map(([labels, value]) => ({ labels, value })) };
}
