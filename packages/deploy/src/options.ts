import type { DeployEvent } from "./events.js";

/** Options of every function. */
export interface ObserveOptions {
  /**
   * Receives each event. If it returns a promise, the work waits for that, except after `warning` and
   * `queued`. If it throws, the call is aborted with that error.
   */
  readonly onEvent?: ((event: DeployEvent) => unknown) | undefined;
  /**
   * Makes the call reject with the signal's reason, and ends its events. Until the event `submitted`,
   * this also withdraws the deployment, unless the request that submits it is in flight.
   */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `deployProject` and `planProject`. Each names the option of `flotilla compose` that it matches. */
export interface DeployOptions extends ObserveOptions {
  /** The absolute path at which the search for a Compose file starts, and to which `files` are relative. */
  readonly directory: string;
  /**
   * The variables for interpolation and the `COMPOSE_*` settings. Default: none. `DOCKER_CONFIG`, `HOME`
   * and `PATH` locate the logins for image registries, and `XDG_CACHE_HOME` the records of earlier builds.
   * Without `HOME`, the user's home directory is used. `PWD` is always `directory`.
   */
  readonly environment?: Readonly<Record<string, string | undefined>> | undefined;
  /** The Compose files, in merge order (`-f`). */
  readonly files?: readonly string[] | undefined;
  /** The project's name (`-p`). */
  readonly name?: string | undefined;
  /** The profiles to enable (`--profile`). */
  readonly profiles?: readonly string[] | undefined;
  /** The files to read instead of `.env` (`--env-file`). */
  readonly envFiles?: readonly string[] | undefined;
  /** Deploys only these services and their dependencies. A job among them runs again. Default: all. */
  readonly services?: readonly string[] | undefined;
  /** If true, builds images even if the cluster has them (`--build`). If false, builds none. */
  readonly build?: boolean | undefined;
  /** Overrides each service's `pull_policy` (`--pull`). */
  readonly pull?: "always" | "missing" | "never" | undefined;
  /** The number of replicas, by service (`--scale`). */
  readonly scale?: Readonly<Record<string, number>> | undefined;
  /** Recreates containers even if they are unchanged (`--force-recreate`). */
  readonly forceRecreate?: boolean | undefined;
  /** Removes the deployed services that the files no longer define (`--remove-orphans`). */
  readonly removeOrphans?: boolean | undefined;
  /**
   * The names or codes of the plan's consequences that the caller accepts (`--accept`). Any other makes
   * `deployProject` reject with the `ClientError` `not-accepted`, before it changes anything.
   */
  readonly accept?: readonly string[] | undefined;
  /** If false, containers need only start, and need not become healthy (`--no-wait`). */
  readonly wait?: boolean | undefined;
}
