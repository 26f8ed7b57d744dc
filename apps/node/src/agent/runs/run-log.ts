import type { Logger } from "pino";
import {
  type CompletedJobs,
  CompletedJobsSchema,
  type RunReport,
  RunReportSchema,
} from "../../state/kinds/runs.js";
import { readLedger, UnitLedger } from "../host/unit-ledger.js";

/** The latest run of each of this machine's containers. The cluster has its own copy of them. */
export class RunLog extends UnitLedger<RunReport> {
  /** Reads the file of a data directory. */
  static async open(directory: string, log: Logger): Promise<RunLog> {
    const place = { directory, name: "runs", log };
    return new RunLog(place, await readLedger(place, RunReportSchema));
  }
}

/** The jobs that have completed for each of this machine's units. The cluster has its own copy of them. */
export class CompletionLog extends UnitLedger<CompletedJobs> {
  /** Reads the file of a data directory. */
  static async open(directory: string, log: Logger): Promise<CompletionLog> {
    const place = { directory, name: "completed-jobs", log };
    return new CompletionLog(place, await readLedger(place, CompletedJobsSchema));
  }
}
