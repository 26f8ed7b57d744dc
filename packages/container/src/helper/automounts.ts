import type { Automount, AutomountEvents, AutomountSpec } from "../runtime.js";
import type { SendRequest } from "./protocol.js";

/** The automounts that a helper holds. */
export class Automounts {
  readonly #send: SendRequest;
  readonly #events = new Map<string, AutomountEvents>();

  constructor(send: SendRequest) {
    this.#send = send;
  }

  async open(spec: AutomountSpec, events: AutomountEvents): Promise<Automount> {
    const { id, path, options = "", idleMs = 0 } = spec;
    // Register before the reply, because a mount request may follow it immediately.
    this.#events.set(id, events);
    try {
      await this.#send("automount", id, [path, options, String(Math.ceil(idleMs / 1000))]);
    } catch (error) {
      this.#events.delete(id);
      throw error;
    }
    return {
      expire: async () => void (await this.#send("expire", id, [])),
      close: async () => {
        this.#events.delete(id);
        await this.#send("unautomount", id, []);
      },
    };
  }

  /** Handles the helper's `wanted` message. */
  wanted([id = "", token = "", kind, pid]: readonly string[]): void {
    this.#events.get(id)?.wanted({
      wants: kind === "mount" ? "mount" : "unmount",
      pid: Number(pid),
      settle: async (isTrue) => void (await this.#send("settle", id, [token, isTrue ? "1" : ""])),
    });
  }

  unmounted(id: string): void {
    this.#events.get(id)?.unmounted();
  }

  /** Reports the loss of the helper to all automounts. */
  lose(): void {
    const events = [...this.#events.values()];
    this.#events.clear();
    for (const { lost } of events) lost();
  }
}
