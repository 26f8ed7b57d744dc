import type { PlanRequest, Role } from "@flotilla/client";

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
  /** Works out the change without making it. `chosen` has the keys of the choices that are checked. */
  prepare(amount: number, chosen: readonly string[]): Promise<Change>;
}

/** A checkbox that changes the plan. */
export interface Choice {
  readonly key: string;
  readonly label: string;
}

export interface Change {
  readonly plan?: PlanRequest;
  /** The steps of a change that the cluster has planned already. */
  readonly steps?: readonly string[];
  readonly warnings?: readonly string[];
  readonly choices?: readonly Choice[];
  /** There is nothing to confirm. */
  readonly isEmpty?: boolean;
  readonly diff?: { readonly from: string; readonly to: string };
  apply(): Promise<unknown>;
}
