import type { ActiveState, JobResult } from "../types.js";
import type { UnitChange } from "../unit.js";
import { isDown, type JobType } from "./job-type.js";

/** The effect of a unit's state change on its running job. */
export interface Progress {
  /** The job expected this change. */
  readonly isExpected: boolean;
  /** Set if the job has finished. `half` means that the stop phase of a restart has. */
  readonly end?: JobResult | "half";
}

/** Determines how a state change advances a job of this type. */
export function progressOf(type: JobType, change: UnitChange): Progress {
  const { after } = change;
  const down = isDown(after);
  switch (type) {
    case "start":
    case "verify-active": {
      const isExpected = after !== "deactivating" && !down;
      if (after === "active" || after === "reloading") return { isExpected, end: "done" };
      return down ? { isExpected, end: startResult(after) } : { isExpected };
    }
    case "stop":
    case "restart":
      if (down) return { isExpected: true, end: type === "stop" ? "done" : "half" };
      return after === "deactivating" ? { isExpected: true } : { isExpected: true, end: "failed" };
    case "reload":
      if (down) return { isExpected: false, end: "failed" };
      if (after !== "active") return { isExpected: true };
      return { isExpected: true, end: change.reloadResult === "success" ? "done" : "failed" };
  }
}

/** As in systemd, a start skipped by ExecCondition= is `done`, like any unmet condition. */
function startResult(after: ActiveState): JobResult {
  return after === "failed" ? "failed" : "done";
}
