/** A unit, as it was when it was measured. The machine itself has the empty name. */
export interface Subject {
  readonly unit: string;
  /** The store revision that created the unit. It tells apart the units that have had one name. */
  readonly created: number;
  /** From the unit's [X-Compose] section. */
  readonly project?: string;
  readonly service?: string;
}

/** The subject of a machine's totals. */
export const MACHINE: Subject = { unit: "", created: 0 };

/** The order of a sample's values, in the files too. New ones go at the end. */
export const METRICS = ["cpu", "memory", "disk", "restarts", "updates"] as const;

export type Metric = (typeof METRICS)[number];

/** One interval of one subject. */
export interface Sample {
  readonly subject: Subject;
  /** Whole numbers in the order of {@link METRICS}: thousandths of a CPU, KiB, KiB and two counts. */
  readonly values: readonly (number | null)[];
}

/** How long samples are kept. */
export const RETENTION_MS: number = 7 * 86_400_000;
