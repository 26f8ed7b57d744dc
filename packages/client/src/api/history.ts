/** Selects history. Without `project`, `unit` or `machine`, it has the totals of all machines. */
export interface HistoryQuery {
  /** In milliseconds since the epoch. Default: 24 hours before `until`. At most 7 days ago. */
  readonly since?: number;
  /** In milliseconds since the epoch. Default: now. */
  readonly until?: number;
  /** One series for each service of this project. Default: the project of a limited caller. */
  readonly project?: string;
  /** With `project`, one series for each container of this service. */
  readonly service?: string;
  /** The series of this unit, or one for each instance of this template. */
  readonly unit?: string;
  /** Only the machine with this ID: its totals, and one series for each of its services. */
  readonly machine?: string;
}

/** The values of one machine, service or unit. Each list has one per step, or null if nothing was measured. */
export interface HistorySeries {
  /** A `machine` has the totals of its host. A `unit` can be a template, with the sum of its instances. */
  readonly type: "machine" | "service" | "unit";
  readonly name: string;
  readonly project?: string;
  /** The mean CPU use, in thousandths of a CPU. */
  readonly cpu: readonly (number | null)[];
  /** The highest sample of memory use, in bytes. */
  readonly memory: readonly (number | null)[];
  /** The highest sample, in bytes: of the mounted volumes, or of a machine's data file system. */
  readonly disk: readonly (number | null)[];
  /** Restarts by a restart policy or a health check. */
  readonly restarts: readonly (number | null)[];
  /** How many units got another file. */
  readonly updates: readonly (number | null)[];
}

/** Resource use over time, from the files of the machines. */
export interface History {
  /** The start of the first step, in milliseconds since the epoch. */
  readonly since: number;
  readonly stepMs: number;
  /** The number of steps; at most 361. */
  readonly steps: number;
  /** The 100 with the highest use, sorted by name. */
  readonly series: readonly HistorySeries[];
  /** Some series were left out. */
  readonly truncated: boolean;
  /** The machines whose part is missing, because they are down or do not answer. */
  readonly silent: readonly { readonly machine: string; readonly name: string }[];
}

/** Routes for the history of resource use. */
export interface HistoryRoutes {
  /** Returns CPU, memory, disk use and restarts over time, for up to 7 days. */
  "GET /flotilla/v1/history": { role: "read"; query: HistoryQuery; gives: History };
}
