import type { LocalSupervisor } from "@flotilla/supervisor";
import { parseUnitName } from "@flotilla/units";
import { unitHash } from "../state/registry.js";

/** A template that sockets of this machine need, as the cluster has it. */
export interface NeededTemplate {
  readonly hash: string;
  readonly content: string;
}

/**
 * Templates have no place in the cluster: they are loaded on each machine that has a socket with Accept=yes for them.
 * Their services are that machine's affair alone, and end when the last such socket leaves it.
 */
export class ConnectionTemplates {
  readonly #supervisor: LocalSupervisor;
  /** The hashes of those that are loaded. */
  readonly #loaded = new Map<string, string>();
  readonly #leaving = new Set<string>();
  readonly #onSettled: () => void;

  /** Those of an earlier flotillad go on. `onSettled`: one has left, and may be loaded again. */
  constructor(supervisor: LocalSupervisor, onSettled: () => void) {
    this.#supervisor = supervisor;
    this.#onSettled = onSettled;
    for (const { name } of supervisor.list()) {
      const content = supervisor.content(name);
      if (parseUnitName(name).isTemplate && content !== undefined) {
        this.#loaded.set(name, unitHash(content));
      }
    }
  }

  /** Loads what is needed, and has what is not leave. Services that are there keep the file that they began with. */
  async settle(needed: ReadonlyMap<string, NeededTemplate>): Promise<void> {
    for (const [name, { hash, content }] of needed) {
      if (this.#leaving.has(name) || this.#loaded.get(name) === hash) continue;
      await this.#supervisor.load(name, content);
      this.#loaded.set(name, hash);
    }
    for (const name of this.#loaded.keys()) {
      // What fails is tried again the next time.
      if (!needed.has(name)) void this.#unload(name).catch(() => undefined);
    }
  }

  /** No socket can start with it now. */
  isLeaving(name: string): boolean {
    return this.#leaving.has(name);
  }

  /** Ends the services of a template. */
  async end(template: string): Promise<void> {
    const served = this.#supervisor.list().filter(({ ofTemplate }) => ofTemplate === template);
    await Promise.allSettled(served.map(({ name }) => this.#supervisor.stop(name)));
  }

  async #unload(name: string): Promise<void> {
    if (this.#leaving.has(name)) return;
    this.#leaving.add(name);
    try {
      await this.end(name);
      await this.#supervisor.unload(name);
      this.#loaded.delete(name);
      this.#onSettled();
    } finally {
      this.#leaving.delete(name);
    }
  }
}
