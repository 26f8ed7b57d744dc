import type { KnownFinding } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { Controller } from "../../engine/engine.js";
import { NodeError } from "../../errors.js";
import { RetryDelay } from "../../retry-delay.js";
import { dataVersionOf, dueMigrations, obstaclesOf } from "./plan.js";
import { MigrationRun, type RunOptions } from "./run.js";

const RETRY_MS = { first: 1_000, max: 60_000 };
/** A single failure is mostly a change of the store's leader. */
const REPORTED_FAILURES = 2;

/** The parts of the daemon that {@link MigrationController} uses. */
export interface MigrationControllerOptions extends RunOptions {
  /** A monotonic clock in milliseconds. */
  readonly now: () => number;
}

/**
 * Starts the migrations once in each term, and again after a machine may have run another release. They
 * run in the background, because the engine places no unit while a controller runs.
 */
export class MigrationController implements Controller {
  readonly #options: MigrationControllerOptions;
  readonly #retry = new RetryDelay(RETRY_MS);
  /** The run that has failed, or is in progress. */
  #run: MigrationRun | undefined;
  #running: Promise<void> | undefined;
  /** The term and the records that the last decision was based on. */
  #seen = "";
  /** The term in which the data was found to be up to date. */
  #completeIn: number | undefined;
  #failure: { count: number; error: unknown; retryAtMs: number } | undefined;

  constructor(options: MigrationControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, migrations, signal, now } = this.#options;
    if (this.#running !== undefined || signal.aborted) return undefined;
    const waitMs = (this.#failure?.retryAtMs ?? 0) - now();
    if (waitMs > 0) return waitMs;

    const records = view.versionOf("dataVersion", "member", "roster", "update", "updateReport");
    const seen = `${leadership} ${view.machinesVersion} ${records}`;
    if (seen === this.#seen && this.#failure === undefined) return undefined;
    this.#seen = seen;

    const version = dataVersionOf(view);
    const last = dueMigrations(migrations, version).at(-1);
    if (last === undefined) return undefined;
    if (version < last.number || obstaclesOf(last, view).length > 0) this.#completeIn = undefined;
    if (this.#completeIn === leadership) return undefined;

    if (this.#run?.leadership !== leadership)
      this.#run = new MigrationRun(leadership, this.#options);
    this.#running = this.#attempt(this.#run).finally(() => {
      this.#running = undefined;
    });
    return undefined;
  }

  /** Resolves once no migration is running. */
  async settled(): Promise<void> {
    await this.#running;
  }

  /** Reports a repeated failure, while this machine leads. */
  findings(machine: string): KnownFinding[] {
    const { count = 0, error } = this.#failure ?? {};
    const leads = this.#run?.leadership === this.#options.view.engine?.createRevision;
    if (count < REPORTED_FAILURES || !leads) return [];
    const what = `the migration of the stored data keeps failing on ${machine}: ${messageOf(error)}`;
    const fix = (NodeError.is(error) && error.hint) || "fix any problem of the store first";
    const hint = `${fix}; the leader tries again within a minute`;
    return [{ severity: "warning", code: "migration-failed", where: "cluster", what, hint }];
  }

  async #attempt(run: MigrationRun): Promise<void> {
    const { signal, log, now } = this.#options;
    try {
      if (await run.complete()) this.#completeIn = run.leadership;
      // A later run may be days away, so it takes its own backup.
      this.#run = undefined;
      this.#failure = undefined;
      this.#retry.reset();
    } catch (error) {
      if (signal.aborted) return;
      log.warn({ reason: messageOf(error) }, "cannot migrate the stored data; retrying");
      const count = (this.#failure?.count ?? 0) + 1;
      this.#failure = { count, error, retryAtMs: now() + this.#retry.next() };
    }
  }
}
