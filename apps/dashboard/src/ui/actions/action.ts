import type {
  Acceptance,
  Consequence,
  DeploymentInfo,
  DeploymentPlan,
  ImageUpdate,
  PlanRequest,
  Role,
} from "@flotilla/client";
import type { Once } from "./once.js";

/** Something that a user can do to the cluster, after confirming its plan. */
export interface Action {
  /** The label of the button, such as "Stop". */
  readonly verb: string;
  /** What it acts on, for the dialog's title. */
  readonly subject: string;
  readonly role: Role;
  readonly explanation: string;
  readonly isDisruptive?: boolean;
  /** The label of the button that closes the dialog. Default: "Cancel". */
  readonly dismissal?: string;
  /** Asks for a number, which `prepare` receives. */
  readonly amount?: { readonly label: string; readonly initial: number; readonly max: number };
  /** The heading of its choices. */
  readonly legend?: string;
  /**
   * Works out the change without making it. `declined` has the keys of the choices that are unchecked.
   * `once` keeps one result for as long as the dialog is open.
   */
  prepare(amount: number, declined: readonly string[], once: Once): Promise<Change>;
  /** Returns the way back from a deployment that has failed, unless that has changed nothing. */
  undo?(failed: DeploymentInfo): Action | undefined;
}

/** A checkbox that changes the plan. It is checked at first. */
export interface Choice {
  readonly key: string;
  readonly label: string;
  readonly detail?: string | undefined;
  /** A reason to uncheck it. */
  readonly warning?: string | undefined;
}

/** An image that a change replaces. */
export interface NewImage extends ImageUpdate {
  /** A deployment has failed with the new one. */
  readonly hasFailed?: boolean | undefined;
}

/** The state of a deployment that a change has begun. */
export interface Progress {
  readonly project: string;
  readonly plan: DeploymentPlan;
  /** Absent until the cluster has accepted it. */
  readonly deployment?: DeploymentInfo;
}

export interface Change {
  readonly plan?: PlanRequest;
  readonly images?: readonly NewImage[];
  /** The steps of a change that the cluster has planned already. */
  readonly steps?: readonly string[];
  readonly warnings?: readonly string[];
  /** The harms that the user must accept first. */
  readonly consequences?: readonly Consequence[] | undefined;
  readonly choices?: readonly Choice[];
  /** There is nothing to confirm. */
  readonly isEmpty?: boolean;
  readonly diff?: { readonly from: string; readonly to: string };
  /** Makes the change, with `acceptance` in each request. It calls `report` whenever one of its deployments advances. */
  apply(acceptance: Acceptance, report: (progress: Progress) => void): Promise<unknown>;
}
