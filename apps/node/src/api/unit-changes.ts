// A project changes only by a deployment. Each route for single units therefore offers its change to the
// projects first, and writes the unit itself only if none of them deploys it.

import type { Acceptance, DesiredState, PutRollout, Warning } from "@flotilla/client";
import type { Caller } from "./auth/caller.js";

/** The change that a command for single units asks for. */
export type UnitChange = { readonly unit: string } & (
  | {
      readonly type: "put";
      /** Absent if the unit keeps its file, or gets that of its template. */
      readonly content: string | undefined;
      readonly desired: DesiredState;
    }
  | { readonly type: "destroy" }
  | { readonly type: "scale"; readonly count: number }
  | {
      readonly type: "rollout";
      readonly content: string;
      readonly strategy: Required<
        Omit<PutRollout, "content" | "accept" | "forceRevert" | "surge">
      > &
        Pick<PutRollout, "forceRevert" | "surge">;
      /** The file is an earlier version, and the route has reviewed the protection that it restores. */
      readonly isRestored: boolean;
    }
);

/** The request that asks for a change. */
export interface UnitCommand extends Acceptance {
  readonly caller: Caller;
  readonly signal: AbortSignal;
}

/** A change that a deployment has written. */
export interface DeployedChange {
  readonly warnings: readonly Warning[];
  /** A rollout carries it out, and may still run. */
  readonly hasRollout: boolean;
}

/**
 * Deploys a change of a project's services, and resolves once it is written. Resolves to undefined,
 * and does nothing, if it changes no project's revision. Throws NodeError if the deployment is refused or fails.
 */
export type DeployChange = (
  change: UnitChange,
  command: UnitCommand,
) => Promise<DeployedChange | undefined>;
