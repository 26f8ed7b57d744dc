import { messageOf } from "@flotilla/internal";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { unitStatus } from "../host/unit-status.js";

export interface SidekicksOptions {
  readonly supervisor: Supervisor;
  /** Returns the units named by WantedBy= and RequiredBy= in a loaded unit's [Install] section. */
  readonly wantedBy: (unit: string) => readonly string[];
  /** Returns the jobs that a unit's start leaves out, because it only resumes. */
  readonly skippedWith?: (unit: string) => readonly string[];
  readonly log: Logger;
}

/**
 * Applies [Install] to the units loaded on this machine, because fleet enabled the units that it
 * loaded. A unit starts with the unit that it is WantedBy=. Stopping with that unit requires
 * BindsTo=.
 */
export class Sidekicks implements Disposable {
  readonly #options: SidekicksOptions;
  readonly #up = new Set<string>();
  /** The loaded units whose [Install] section names another unit. */
  readonly #followers = new Set<string>();
  readonly #stopListening: () => void;

  constructor(options: SidekicksOptions) {
    this.#options = options;
    for (const { name, active } of options.supervisor.list()) {
      if (isUp(active)) this.#up.add(name);
      this.refresh(name);
    }
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
  }

  /** Call this after a unit was loaded or unloaded. */
  refresh(name: string): void {
    const { supervisor, wantedBy } = this.#options;
    if (wantedBy(name).length > 0 && unitStatus(supervisor, name)) this.#followers.add(name);
    else this.#followers.delete(name);
  }

  [Symbol.dispose](): void {
    this.#stopListening();
  }

  #follow({ name, active }: UnitStatus): void {
    if (!isUp(active)) {
      this.#up.delete(name);
      return;
    }
    if (this.#up.has(name)) return;
    this.#up.add(name);
    const { supervisor, wantedBy, skippedWith, log } = this.#options;
    for (const follower of this.#followers) {
      const other = wantedBy(follower).includes(name) && unitStatus(supervisor, follower);
      if (!other || isUp(other.active)) continue;
      log.info(
        { unit: other.name, with: name },
        "starting a unit as its [Install] section requires",
      );
      const skip = skippedWith?.(name) ?? [];
      supervisor.start(other.name, { skip }).catch((error: unknown) => {
        log.warn({ unit: other.name, reason: messageOf(error) }, "start failed");
      });
    }
  }
}

function isUp(active: UnitStatus["active"]): boolean {
  return active === "active" || active === "activating" || active === "reloading";
}
