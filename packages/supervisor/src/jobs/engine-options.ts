import type { Clock } from "../clock.js";
import type { Admission } from "../conditions/conditions.js";
import type { ActiveState, JobResult } from "../types.js";
import type { ManagedUnit } from "../unit.js";
import type { DependencyGraph } from "./graph.js";
import type { KeptJob } from "./ordering.js";

/** How long a job of a unit may take, in milliseconds (JobTimeoutSec=, JobRunningTimeoutSec=). */
export interface JobLimits {
  readonly wholeMs: number;
  readonly runningMs: number;
}

/** The job engine's interface to the supervisor. */
export interface JobEngineOptions {
  readonly graph: () => DependencyGraph;
  readonly unit: (name: string) => ManagedUnit | undefined;
  readonly stateOf: (name: string) => ActiveState | "builtin" | "absent";
  /** True if the unit supports reloading or propagates reloads. */
  readonly canReload: (unit: string) => boolean;
  readonly clock: Clock;
  readonly limitsOf: (unit: string) => JobLimits;
  /** Appends to a unit's journal. */
  readonly log: (unit: string, message: string) => void;
  /** Evaluates the conditions and assertions of a unit that is about to start. */
  readonly admit: (unit: string) => Admission["verdict"];
  /** Asks the supervisor's owner for permission to start. `signal` aborts when the job ends. */
  readonly mayStart: (unit: string, signal: AbortSignal) => boolean | Promise<boolean>;
  /** Called with all queued and running jobs after they change. */
  readonly onJobs: (jobs: readonly KeptJob[]) => void;
  /** Called when a unit's job finishes. */
  readonly onEnd: (unit: string, result: JobResult) => void;
}
