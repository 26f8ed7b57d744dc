import type { Logger } from "pino";
import { type RunReport, RunReportSchema, type StartedJobs } from "../../state/kinds/runs.js";
import { readLedger, UnitLedger } from "../host/unit-ledger.js";

/** This machine's report of each unit's latest run. It covers a power loss before the cluster has the report. */
export class RunLog extends UnitLedger<RunReport> {
  /** Reads the file of a data directory. */
  static async open(directory: string, log: Logger): Promise<RunLog> {
    const place = { directory, name: "runs", log };
    return new RunLog(place, await readLedger(place, RunReportSchema));
  }

  /** Replaces a unit's own progress. The jobs that its launch has started stay. */
  setProgress(unit: string, report: RunReport): void {
    const known = this.get(unit);
    const jobs = known?.launch === report.launch ? known.jobs : undefined;
    this.set(unit, { ...(jobs && { jobs }), ...report });
  }

  /** Replaces the jobs that a unit's launch has started. */
  setJobs(unit: string, launch: string, jobs: StartedJobs): void {
    const known = this.get(unit);
    this.set(unit, { ...(known?.launch === launch && known), launch, jobs });
  }
}
