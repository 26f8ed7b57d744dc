import type { Consequence } from "./consequences.js";

/**
 * The cause of an error whose code has several. Later releases may add others.
 *
 * - `no-such-route` (`not-found`): the node's release lacks the route.
 * - `subnet-has-route`: a machine has a route to exactly this subnet, as while Docker has that network.
 * - `restart-in-progress` (`unit-differs`): the unit has another rolling restart.
 * - `contention` (`unit-differs`): concurrent changes came first. The request may be repeated.
 * - `connection-lost` (`unreachable`, `uncertain`, `machine-unreachable`): the connection died during the request.
 * - `unprepared` (`unit-differs`): the unit keeps running, because its machine could not start it again.
 */
export type ErrorReason =
  | "no-such-route"
  | "subnet-has-route"
  | "restart-in-progress"
  | "contention"
  | "connection-lost"
  | "unprepared";

/** The body of every error response. */
export interface ErrorBody {
  readonly error: {
    /** A stable error code in kebab-case. */
    readonly code: string;
    /** The cause, if the code has several. */
    readonly reason?: ErrorReason;
    readonly message: string;
    /** A suggestion for fixing the error. */
    readonly hint?: string;
    /** The problems in a rejected unit file, as `file:line:column: severity: message [code]`. */
    readonly diagnostics?: readonly string[];
    /** With the code `not-accepted`: those that the request must name in `accept`. */
    readonly consequences?: readonly Consequence[];
  };
}
