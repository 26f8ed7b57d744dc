import type { DeploymentFailure } from "@flotilla/client";
import type { Compare, RequestOp } from "@flotilla/kv";
import type { Successors } from "../../../engine/replacements/successors.js";
import type { RunCause } from "../../../state/runs/run-record.js";
import type { Origin, Prepared } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import type { DataJob, Program, Step, Task } from "../plan/program.js";
import type { ProjectReader } from "../plan/project-reader.js";
import type { DeploymentRecord } from "../records.js";
import type { ContainerWatch } from "./container-watch.js";

/** The result of looking at a step once. */
export type Outcome =
  | {
      readonly type: "wait";
      /** It must be looked at again after this time, even if the view does not change. */
      readonly ms?: number;
      /** Present if it waits for a container that keeps crashing. The task ends with it if it gives way. */
      readonly ifSuperseded?: DeploymentFailure;
    }
  | {
      readonly type: "next";
      /** Each group is applied atomically. The last is applied together with the task's progress. */
      readonly writes?: readonly (readonly RequestOp[])[];
      readonly compare?: readonly Compare[];
      /** Changes the deployment's record, together with `writes`. */
      readonly revise?: (record: DeploymentRecord) => DeploymentRecord;
      /** The following step has nothing to wait for. */
      readonly skips?: boolean;
    }
  | {
      readonly type: "fail";
      readonly failure: DeploymentFailure;
      readonly isReverted?: boolean;
      /** A container has failed before its program ran. */
      readonly notExecuted?: boolean;
    };

/** The effects of steps that take time. Each may be repeated. */
export interface Effects {
  /** Tells whether a proxy has yet to load the current routes. */
  areRoutesLoading(): boolean;
  /** Returns the IDs of the machines whose proxy may be serving earlier routes. */
  outdatedProxies(): readonly string[];
  /** See `Successors.ofUpdate`. */
  prepareUpdate: Successors["ofUpdate"];
  setStopTimeout(unit: string, machine: string, timeoutMs: number): Promise<void>;
  /** Never rejects. */
  prepareData(job: DataJob, origin: Origin, isTrial: boolean): Promise<Prepared>;
  /** Deletes volumes and keys, for as long as the deployment `PROJECT/ID` is running. */
  cleanUp(
    project: string,
    step: Extract<Step, { type: "clean-up" }>,
    deployment: string,
  ): Promise<void>;
}

/** One step of one task, and everything that is needed to carry it out. */
export interface StepRun
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "planner"> {
  readonly reader: ProjectReader;
  readonly effects: Effects;
  readonly project: string;
  /** The same for every repetition of the step, and different for every other step. */
  readonly id: string;
  readonly origin: Origin;
  /** The cause of the runs that the step starts. */
  readonly cause: RunCause;
  readonly task: Task;
  readonly files: Program["files"];
  readonly memory: StepMemory;
  /** The time of a monotonic clock. */
  readonly nowMs: number;
  /** Another task is in progress, and does not merely wait for a container that keeps crashing. */
  readonly areOthersStarting?: boolean;
  /** Set if several steps share a transaction: all units that they rewrite or destroy. */
  readonly replaced?: ReadonlySet<string>;
}

/** The delay before an answer is looked for again. */
export const ANSWER_MS = 25;

/** This leader's observations during one step. A new leader starts afresh, which only makes it wait longer. */
export class StepMemory {
  readonly sinceMs: number;
  readonly watches: Map<string, ContainerWatch> = new Map();
  readonly #answers = new Map<string, { value?: unknown; error?: unknown } | undefined>();

  constructor(nowMs: number) {
    this.sinceMs = nowMs;
  }

  /**
   * Starts `work` in the background on the first call for a key, and returns undefined until it has
   * ended. If it has failed, this throws its error once, and the next call starts it again.
   */
  answer<T>(key: string, work: () => Promise<T>): { readonly value: T } | undefined {
    if (!this.#answers.has(key)) {
      this.#answers.set(key, undefined);
      work().then(
        (value) => this.#answers.set(key, { value }),
        (error: unknown) => this.#answers.set(key, { error }),
      );
    }
    const answer = this.#answers.get(key);
    if (answer === undefined || !("error" in answer)) return answer as { value: T } | undefined;
    this.#answers.delete(key);
    throw answer.error;
  }
}
