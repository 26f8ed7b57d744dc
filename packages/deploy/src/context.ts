import type { Client } from "@flotilla/client";
import type { Consent } from "@flotilla/client/internal";
import type { DeployEvent, DeployWarning } from "./events.js";

/** Environment variables. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** Receives a warning. */
export type Warn = (warning: DeployWarning) => void;

/** The cluster that a step works on, and the caller that it reports to. */
export interface DeployContext {
  readonly api: Client;
  /** Stops the work. It also aborts if the caller's handler fails. */
  readonly signal?: AbortSignal | undefined;
  /** The caller's own signal. An `up` that it aborts has not failed. */
  readonly callerSignal?: AbortSignal | undefined;
  /** The consequences that the caller accepts. */
  readonly consent: Consent;
  /** All local files come from a commit, so none of them is data. */
  readonly isTracked?: boolean | undefined;
  readonly warn: Warn;
  /** Receives all other events. It must not reject for `queued`, which nothing waits for. */
  readonly report: (event: Exclude<DeployEvent, { type: "warning" }>) => void | Promise<void>;
}

/** The context of a step that may build or pull. */
export interface UpContext extends DeployContext {
  /** Locates the user's Docker configuration and the records of earlier builds. */
  readonly environment: Environment;
}

/** Returns the options of a request that the context's signal aborts. */
export function callOptions({ signal }: Pick<DeployContext, "signal">): { signal?: AbortSignal } {
  return signal === undefined ? {} : { signal };
}
