import type { Acceptance, Consequence } from "./consequences.js";

/** The instances that a change of the count affects. */
export interface ScalePlan {
  /** Instances to create or to start again, lowest number first. */
  readonly start: readonly string[];
  /** Instances to destroy, highest number first. */
  readonly remove: readonly string[];
  /** The harms that the request must accept. Only a plan has them, and not the result. */
  readonly consequences?: readonly Consequence[];
}

/** Selects the count to plan for. */
export interface ScaleQuery {
  readonly count: number;
}

/** Sets the number of instances of a template. */
export interface PutScale extends Acceptance {
  /** Instances 1 to `count` run, and none with a higher number remains. At most 99,999. */
  readonly count: number;
  /** At count 0, submit an instance's file as the template if the cluster lacks it. Default: false. */
  readonly keepTemplate?: boolean;
}

/** An autoscaling policy. It needs `cpu`, `memory` or both. */
export interface AutoscalePolicy {
  /** The smallest number of instances. Default: 1. */
  readonly min: number;
  /** The largest number of instances, at most 1,000. */
  readonly max: number;
  /** The target for average CPU use, in percent of the unit's `CPU=`, or else of its `CPUQuota=`. */
  readonly cpu?: number;
  /** The target for average memory use, in percent of `Memory=`, or else of `MemoryMax=`. */
  readonly memory?: number;
  /** The time between two samples, in milliseconds. Default: 15,000. */
  readonly intervalMs: number;
  /** How long the load must be high before instances are added, in milliseconds. Default: 30,000. */
  readonly upWindowMs: number;
  /** How long it must be low before instances are removed, in milliseconds. Default: 300,000. */
  readonly downWindowMs: number;
}

/** A change of an {@link AutoscalePolicy}. The first needs `max` and a target, and gets the defaults. */
export interface PutAutoscale {
  readonly min?: number;
  readonly max?: number;
  /** Null removes this target. */
  readonly cpu?: number | null;
  /** Null removes this target. */
  readonly memory?: number | null;
  readonly intervalMs?: number;
  readonly upWindowMs?: number;
  readonly downWindowMs?: number;
}

/** A change of an autoscaled template's count or policy, or the reason why the count is kept. */
export interface AutoscaleDecision {
  /**
   * `scale`: the autoscaler changed the count. `manual`: a user did. `policy`: the policy was set
   * or removed. The obstacles are `at-max`, `unplaced`, `no-metrics`, `paused` and `error`.
   */
  readonly kind: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** The number of instances before and after. */
  readonly from: number;
  readonly to: number;
  readonly reason: string;
}

/** The leader's latest evaluation of a template. */
export interface AutoscaleStatus {
  /** `steady`, `stabilising`, `unknown` if the leader cannot tell, or the kind of a decision. */
  readonly kind: string;
  readonly reason: string;
  /** The average use of the measured instances, in the percent of the targets. */
  readonly cpu?: number;
  readonly memory?: number;
}

/** An autoscaled template. */
export interface Autoscaler {
  readonly template: string;
  /** A policy that was set through the API overrides one in the unit file. */
  readonly source: "api" | "file";
  readonly policy: AutoscalePolicy;
  /** The number of started instances. */
  readonly count: number;
  /** The meaning of 100%: thousandths of a CPU, and bytes. */
  readonly base: { readonly cpu?: number; readonly memory?: number };
  readonly status: AutoscaleStatus;
  /** The last ten decisions, newest first. */
  readonly decisions: readonly AutoscaleDecision[];
}

/** Routes for the number of instances. */
export interface ScalingRoutes {
  /** Returns the changes that scaling a template to `count` would make. */
  "GET /flotilla/v1/units/:name/scale": { role: "read"; query: ScaleQuery; gives: ScalePlan };
  /**
   * Scales a template, and returns the changes. New instances get the template's file, or else
   * that of an instance. 400 if the count is neither 0 nor within an autoscaling policy's bounds,
   * or if two containers would have one name.
   */
  "PUT /flotilla/v1/units/:name/scale": { role: "deploy"; takes: PutScale; gives: ScalePlan };
  /** Lists the autoscaled templates, sorted by name. */
  "GET /flotilla/v1/autoscalers": { role: "read"; gives: Autoscaler[] };
  /** Changes the given fields of a template's autoscaling policy, and brings its count within the bounds at once. */
  "PUT /flotilla/v1/autoscalers/:name": {
    role: "deploy";
    takes: PutAutoscale & Acceptance;
    gives: Autoscaler;
  };
  /** Removes a policy that was set through the API. The instances keep running. */
  "DELETE /flotilla/v1/autoscalers/:name": { role: "deploy"; gives: null };
}
