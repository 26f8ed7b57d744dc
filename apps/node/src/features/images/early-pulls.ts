import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import type { PullAhead } from "../../engine/pull-ahead.js";
import { withLimit } from "../../limited.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { copyName } from "./catalog.js";
import { pinnedImages } from "./pins.js";

/** The dependencies of {@link EarlyPulls}. */
export interface EarlyPullsOptions {
  readonly view: Pick<ClusterView, "records">;
  /** Has a machine fetch and unpack an image, and announce its copy. */
  readonly fetch: (machine: string, digest: string, signal: AbortSignal) => Promise<unknown>;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

/** The longest time for which a fetch delays a stop. */
const FETCH_MS = 240_000;
/** How long a fetch that has ended is not repeated, although the machine has no copy. */
const REMEMBER_MS = 600_000;

/** The leader's fetches ahead of a move or an automatic update. A rollout has `ImageGate` instead. */
export class EarlyPulls implements PullAhead {
  readonly #options: EarlyPullsOptions;
  /** By the name of the copy. */
  readonly #fetches = new Map<string, "running" | "ended">();

  constructor(options: EarlyPullsOptions) {
    this.#options = options;
  }

  isDone(machine: string, content: string): boolean {
    const digests = [...pinnedImages(content).values()];
    // Each missing image begins its fetch now.
    const pending = digests.filter((digest) => !this.#isSettled(machine, digest));
    return pending.length === 0;
  }

  #isSettled(machine: string, digest: string): boolean {
    const name = copyName(digest, machine);
    const copy = this.#options.view.records.imageCopy.get(name)?.value;
    if (copy !== undefined && copy.error === undefined) return true;

    if (!this.#fetches.has(name)) void this.#fetch(machine, digest);
    return this.#fetches.get(name) === "ended";
  }

  async #fetch(machine: string, digest: string): Promise<void> {
    const { fetch, signal, log } = this.#options;
    const name = copyName(digest, machine);
    this.#fetches.set(name, "running");
    try {
      await withLimit(signal, FETCH_MS, (limit) => fetch(machine, digest, limit));
    } catch (error) {
      log.warn({ machine, digest, reason: messageOf(error) }, "cannot fetch an image in advance");
    }
    this.#fetches.set(name, "ended");
    setTimeout(() => this.#fetches.delete(name), REMEMBER_MS).unref();
  }
}
