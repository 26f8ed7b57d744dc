import { join } from "node:path";
import { Bundle } from "../image/bundle.js";
import type { ImageHost } from "../image/host.js";
import type { ImageSandbox } from "../image/start.js";
import { Engine } from "./engine.js";
import { EngineLauncher } from "./launcher.js";
import { isInUse } from "./proxy.js";
import type { DockerEngineOptions } from "./types.js";

const SWEEP_MS = 60_000;
/** How long a runtime that closes waits for the engine. */
const CLOSE_MS = 10_000;
/** The pause before a failed sweep is repeated. */
const RETRY_MS = 10_000;

/** The state that a runtime's containers share if a Docker Engine runs them. */
export class EngineHost {
  readonly engine: Engine;
  readonly images: ImageHost;
  readonly #closed = new AbortController();
  #last: Promise<unknown> = Promise.resolve();
  #queued: Promise<ReadonlyMap<string, Error>> | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(options: DockerEngineOptions, images: ImageHost) {
    this.engine = new Engine(options);
    this.images = images;
    this.sweepSoon();
  }

  launcher(sandbox: ImageSandbox): EngineLauncher {
    return new EngineLauncher(this, sandbox);
  }

  /**
   * Removes the owner's containers that have no proxy. Returns the errors of those that remain, by
   * bundle name. Sweeps run one at a time, and callers share the one that waits.
   */
  sweep(): Promise<ReadonlyMap<string, Error>> {
    this.#queued ??= this.#last.then(() => {
      this.#queued = undefined;
      return this.#sweep();
    });
    this.#last = this.#queued.catch(() => {});
    return this.#queued;
  }

  /** Sweeps in the background, until that succeeds. */
  sweepSoon(): void {
    const retry = (): void => {
      clearTimeout(this.#retry);
      if (this.#closed.signal.aborted) return;
      this.#retry = setTimeout(() => this.sweepSoon(), RETRY_MS).unref();
    };
    this.sweep().then((remaining) => remaining.size > 0 && retry(), retry);
  }

  /** Stops sweeping. A later runtime removes what is left. */
  abandon(): void {
    clearTimeout(this.#retry);
    this.#closed.abort();
  }

  async close(): Promise<void> {
    const timer = setTimeout(() => this.abandon(), CLOSE_MS);
    await this.sweep().catch(() => {});
    clearTimeout(timer);
    this.abandon();
  }

  async #sweep(): Promise<ReadonlyMap<string, Error>> {
    const expired = new AbortController();
    const timer = setTimeout(() => expired.abort(), SWEEP_MS).unref();
    const signal = AbortSignal.any([this.#closed.signal, expired.signal]);
    const remaining = new Map<string, Error>();
    try {
      for (const { id, bundle } of await this.engine.containers(signal)) {
        const directory = await this.images.bundles.existing();
        if (directory !== undefined && isInUse(new Bundle(join(directory, bundle)))) continue;
        const removal = this.engine.removeContainer(id, signal);
        await removal.catch((error: Error) => remaining.set(bundle, error));
      }
      return remaining;
    } finally {
      clearTimeout(timer);
    }
  }
}
