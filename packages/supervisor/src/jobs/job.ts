import type { JobResult } from "../types.js";
import type { JobType } from "./job-type.js";

/** A queued or running operation on a unit. */
export interface Job {
  readonly unit: string;
  type: JobType;
  /** The request sent to the unit; undefined while the job waits. */
  request: Request | undefined;
  /** The state of the `mayStart` check; undefined until it begins. */
  permission: "asked" | "given" | undefined;
  /** Cancels the pending `mayStart` check, or the delay before its retry. */
  cancelPermissionCheck: (() => void) | undefined;
  /** Retry if permission is denied, because nothing else would start the unit. */
  insists: boolean;
  /** Every request for this start has named the unit in `skip`. */
  isSkipped: boolean;
  /** Conflicting jobs are refused instead of replacing this one. */
  irreversible: boolean;
  /** The job waits for no other job. */
  ignoresOrder: boolean;
  readonly waiters: ((result: JobResult) => void)[];
  /** Functions that cancel the job's timeouts. */
  readonly timers: (() => void)[];
}

/** A job's request to its unit. */
export interface Request {
  /** The unit has accepted the request, so later state changes belong to the job. */
  accepted: boolean;
}
