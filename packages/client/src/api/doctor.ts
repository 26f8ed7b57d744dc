import type { FindingCode } from "../doctor/codes.js";

/** A problem that an operator should know about. A newer machine may report codes that this release lacks. */
export interface Finding {
  /** An error makes `flotilla doctor` exit with status 1. */
  readonly severity: "error" | "warning";
  /** Identifies the kind of problem for programs, such as `machine-down`. The texts may change. */
  readonly code: string;
  /** The name of a machine, a unit or another resource, or `cluster`. */
  readonly where: string;
  /** The name to show in place of `where`, such as `service web of project shop`. */
  readonly subject?: string;
  /** The problem. */
  readonly what: string;
  /** How to fix it, or where to look next. */
  readonly hint: string;
  /** Distinguishes findings with the same `code` and `where`. It must not change while the problem lasts. */
  readonly key?: string;
  /** Set by a check: findings that are the cause of this one if they are present. Earlier entries win. */
  readonly causedBy?: readonly FindingMatch[];
  /** Set by a check: findings that are consequences of this one if they are present. */
  readonly explains?: readonly FindingMatch[];
  /** Set in a diagnosis: `code:where` or `code:where:key`. It is unique, and independent of the texts. */
  readonly id?: string;
  /** Set in a diagnosis: the `id` of the finding that causes this one. Absent for a root cause. */
  readonly cause?: string;
}

/** A finding that this release makes. */
export interface KnownFinding extends Finding {
  readonly code: FindingCode;
  readonly causedBy?: readonly KnownMatch[];
  readonly explains?: readonly KnownMatch[];
}

/** Selects findings that this release makes. */
export interface KnownMatch extends FindingMatch {
  readonly codes: readonly FindingCode[];
}

/** Selects findings. */
export interface FindingMatch {
  readonly codes: readonly string[];
  /** If absent, the findings may be anywhere. */
  readonly where?: string;
}

/** A finding that no longer counts, until it changes or clears. */
export interface AcceptedFinding extends Finding {
  readonly id: string;
  readonly acceptedBy: string;
  /** Milliseconds since the epoch. */
  readonly acceptedAt: number;
}

/** Names a finding. */
export interface PostFinding {
  /** Its `id`. */
  readonly finding: string;
}

/** The result of checking the whole cluster. */
export interface Diagnosis {
  /**
   * Each root cause, followed by its consequences. Groups that contain an error come first. Empty if
   * no problem was found.
   */
  readonly findings: readonly Finding[];
  /** The findings that an admin has accepted, which `findings` lacks. Absent if there are none. */
  readonly accepted?: readonly AcceptedFinding[];
  /** The number of machines that answered. */
  readonly machinesChecked: number;
}
