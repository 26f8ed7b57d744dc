import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@flotilla/internal";
import type { HostNetwork, HostState } from "@flotilla/network";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { SingleFlight } from "./single-flight.js";

/** The collaborators of {@link HostSync}. */
export interface HostSyncOptions {
  readonly host: HostNetwork;
  readonly directory: string;
  /** Returns undefined while there is nothing to apply. */
  readonly desired: () => HostState | undefined;
  /** Awaited after each state has been applied. */
  readonly onApplied: (state: HostState) => Promise<void>;
  readonly log: Logger;
}

/** Applies the desired state to the kernel, one pass at a time, and deletes stale flows behind it. */
export class HostSync {
  /** The last state that was applied. */
  applied: HostState | undefined;
  /** Why the last pass failed. */
  failure: unknown;
  readonly #options: HostSyncOptions;
  readonly #passes = new SingleFlight(() => this.#apply());
  readonly #flushes = new SingleFlight(() => this.#flush());
  readonly #file: string;
  /** The state up to which stale flows are deleted. It is saved, because the cluster changes during a restart. */
  #flushed: HostState | undefined;
  #needsRepair = false;

  constructor(options: HostSyncOptions) {
    this.#options = options;
    this.#file = join(options.directory, "flushed.json");
    try {
      this.#flushed = JSON.parse(readFileSync(this.#file, "utf8")) as HostState;
    } catch {
      // Without it, stale flows time out by themselves.
    }
  }

  /** The last state that this or the previous daemon applied. */
  get saved(): HostState | undefined {
    return this.#flushed;
  }

  /** Settles when a state that is no older than this call has been applied. */
  sync({ repair = false }: { readonly repair?: boolean } = {}): Promise<void> {
    this.#needsRepair ||= repair;
    return this.#passes.run();
  }

  async idle(): Promise<void> {
    await this.#passes.idle();
    await this.#flushes.idle();
  }

  async #apply(): Promise<void> {
    const { host, desired, onApplied, log } = this.#options;
    const repair = this.#needsRepair;
    this.#needsRepair = false;
    try {
      const state = desired();
      if (state === undefined) return;
      const isCurrent = this.failure === undefined && isDeepStrictEqual(state, this.applied);
      if (repair || !isCurrent) {
        // The usual cause of a failure is a link that vanished between the listing and the change.
        await host.apply(state, { repair }).catch(() => host.apply(state, { repair: true }));
      }
      if (!isCurrent) {
        this.applied = state;
        this.failure = undefined;
        void this.#flushes.run();
      }
      await onApplied(state);
    } catch (error) {
      const reason = messageOf(error);
      if (this.failure === undefined || reason !== messageOf(this.failure)) {
        log.error({ reason }, "cannot set up the container network");
      }
      this.failure = error;
      throw error;
    }
  }

  async #flush(): Promise<void> {
    const { host, log } = this.#options;
    const [before, after] = [this.#flushed, this.applied!];
    if (before === after) return;
    this.#flushed = after;
    const task = backgroundTask(log, "delete stale connections");
    try {
      if (before !== undefined) await host.flushStaleFlows(before, after);
      writeFileSync(this.#file, JSON.stringify(after));
      task.succeeded();
    } catch (error) {
      task.failed(error);
    }
  }
}
