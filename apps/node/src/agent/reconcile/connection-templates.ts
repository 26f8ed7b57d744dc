import type { LocalSupervisor } from "@flotilla/supervisor";
import { parseUnitName } from "@flotilla/units";
import { unitHash } from "../../state/writes/registry.js";

/** The cluster's version of a template that a local socket needs. */
export interface NeededTemplate {
  readonly hash: string;
  readonly content: string;
}

/**
 * Loads templates on each machine that has an Accept=yes socket for them; templates are not
 * scheduled. Their instances are local to the machine, and stop when the last such socket leaves
 * it.
 */
export class ConnectionTemplates {
  readonly #supervisor: LocalSupervisor;
  /** The hash of each loaded template. */
  readonly #loaded = new Map<string, string>();
  readonly #leaving = new Set<string>();
  readonly #onSettled: () => void;

  /**
   * Adopts the previous flotillad's templates. `onSettled` is called when a template has been
   * unloaded and may be loaded again.
   */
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

  /**
   * Loads the needed templates and unloads the rest. Running instances keep the file that they
   * started with.
   */
  async settle(needed: ReadonlyMap<string, NeededTemplate>): Promise<void> {
    for (const [name, { hash, content }] of needed) {
      if (this.#leaving.has(name) || this.#loaded.get(name) === hash) continue;
      await this.#supervisor.load(name, content);
      this.#loaded.set(name, hash);
    }
    for (const name of this.#loaded.keys()) {
      // A failed unload is retried on the next call.
      if (!needed.has(name)) void this.#unload(name).catch(() => undefined);
    }
  }

  /** Whether the template is being unloaded. No socket can start with it meanwhile. */
  isLeaving(name: string): boolean {
    return this.#leaving.has(name);
  }

  /** Stops all instances of a template. */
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
