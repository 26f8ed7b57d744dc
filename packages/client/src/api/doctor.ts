/** A problem that an operator should know about. */
export interface Finding {
  /** An error makes `flotilla doctor` exit with status 1. */
  readonly severity: "error" | "warning";
  /** Identifies the kind of problem for programs, such as `machine-down`. The texts may change. */
  readonly code: string;
  /** The name of a machine, a unit or another resource, or `cluster`. */
  readonly where: string;
  /** The problem. */
  readonly what: string;
  /** How to fix it, or where to look next. */
  readonly hint: string;
}

/** The result of checking the whole cluster. */
export interface Diagnosis {
  /** Errors first. Empty if no problem was found. */
  readonly findings: readonly Finding[];
  /** The number of machines that answered. */
  readonly machinesChecked: number;
}
