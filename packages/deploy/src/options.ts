import type { Consequence, CopyRequest, Provenance, UpRequest } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { DeployEvent } from "./events.js";
import type { LoadProject } from "./project/selection.js";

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

/** The harms that a caller agrees to. By default it agrees to none. */
export interface ConsentOptions {
  /**
   * The names or codes of the plan's consequences that the caller accepts (`--accept`). Any other makes
   * the call reject with the `ClientError` `not-accepted`, before it changes anything.
   */
  readonly accept?: readonly string[] | undefined;
  /** Asks a person about the other consequences, and resolves to true if they accept all. */
  readonly confirm?: ((consequences: readonly Consequence[]) => Promise<boolean>) | undefined;
}

/** The choices that Compose files and folders share. */
export interface ReleaseChoices {
  /**
   * If a service fails, the cluster rolls all of them back, as far as their data allows (`--atomic`). The call
   * rejects once that has ended. See `DeployError.rollback`.
   */
  readonly atomic?: boolean | undefined;
  /** One line of at most 200 characters, which the revision keeps (`--message`). */
  readonly message?: string | undefined;
  /** The commit that the revision keeps. Default: what `git` says about the project's directory. `{}` keeps none. */
  readonly checkout?: Pick<Provenance, "commit" | "isDirty"> | undefined;
  /**
   * The local files are those of a commit, and hold no data of the caller's. So an edit in a writable directory
   * that is in place on a machine is an `unapplied-edit` too.
   */
  readonly isTracked?: boolean | undefined;
}

/** How Compose files are deployed. Each names the option of `flotilla compose up` that it matches. */
export interface UpChoices extends ReleaseChoices {
  /** If true, builds images even if the cluster has them (`--build`). If false, builds none. */
  readonly build?: boolean | undefined;
  /** Overrides each service's `pull_policy` (`--pull`). */
  readonly pull?: "always" | "missing" | "never" | undefined;
  /** The number of replicas, by service (`--scale`). */
  readonly scale?: Readonly<Record<string, number>> | undefined;
  /** If false, the dependencies of the named services are left out (`--no-deps`). */
  readonly deps?: boolean | undefined;
  /** If false, a named job that has completed does not run again. */
  readonly rerunJobs?: boolean | undefined;
  /** Recreates containers even if they are unchanged (`--force-recreate`). */
  readonly forceRecreate?: boolean | undefined;
  /** If false, containers that exist are kept even if they differ (`--no-recreate`). */
  readonly recreate?: boolean | undefined;
  /**
   * The project keeps its stored files and its checkpoint policy, as when `compose run` creates a dependency.
   * It is meant for named services, with `recreate: false`, and is refused if it would change a deployed one.
   */
  readonly keepsSettings?: boolean | undefined;
  /** Removes the deployed services that the files no longer define (`--remove-orphans`). */
  readonly removeOrphans?: boolean | undefined;
  /** If false, new and changed containers are left stopped (`--no-start`). */
  readonly start?: boolean | undefined;
  /** If false, containers need only start, and need not become healthy (`--no-wait`). */
  readonly wait?: boolean | undefined;
  /** The services that must become healthy or complete. Others need only start. Default: all. */
  readonly awaited?: ReadonlySet<string> | undefined;
  /** The services whose exit is the result (`--exit-code-from`). They run again, and are not rolled back. */
  readonly watched?: readonly string[] | undefined;
  /** Also waits, for up to a minute, for the first certificates of the project's routes. */
  readonly waitForCertificates?: boolean | undefined;
  /** The time limits for the whole deployment (`--wait-timeout`), and for each stop (`--timeout`). */
  readonly limits?: Pick<UpRequest, "deadlineMs" | "stopTimeoutMs"> | undefined;
  /** Overrides the file's `x-flotilla.checkpoints` for this deployment (`--checkpoint`). */
  readonly checkpoint?: boolean | undefined;
  /** The volumes and paths that this checkpoint leaves out (`--leave-out`). */
  readonly leaveOut?: readonly string[] | undefined;
  /** The project whose deployed images the services get (`--images-from`). Nothing is built or pulled. */
  readonly imagesFrom?: string | undefined;
  /** Makes the project a copy of another (`--from`). */
  readonly copy?: CopyRequest | undefined;
}

/** A project whose files have been loaded. It has the values of their variables. */
export interface LoadedProject {
  readonly project: Project;
  /** The named services and their dependencies. */
  readonly selected: ReadonlySet<string>;
}

/** Options of `deployProject` and `planProject`. */
export interface DeployOptions extends ObserveOptions, ConsentOptions, UpChoices {
  /**
   * The absolute path at which the search for a Compose file starts, and to which `files` are relative.
   * Required unless `load` is given.
   */
  readonly directory?: string | undefined;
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
  /** Loads the project in place of `directory`, `files`, `profiles` and `envFiles`. It may be called several times. */
  readonly load?: LoadProject | undefined;
  /** Gets the loaded project once. It returns further choices, or throws to refuse the project. */
  readonly configure?: ((loaded: LoadedProject) => UpChoices | Promise<UpChoices>) | undefined;
}
