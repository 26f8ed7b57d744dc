import type { Connection, ListenerSpec } from "../runtime.js";
import { listenerSettings } from "./listener-settings.js";
import type { SendRequest } from "./protocol.js";

/** Controls the socket activation listeners and accepted connections that the helper holds open. */
export class Listeners {
  readonly #send: SendRequest;
  /** The callbacks of armed listeners. */
  readonly #incoming = new Map<string, () => void>();
  /** The callbacks for the loss of each listener. */
  readonly #lost = new Map<string, () => void>();

  constructor(send: SendRequest) {
    this.#send = send;
  }

  /** Creates a listener or reuses the existing one. Returns its port and the refused options. */
  async open(spec: ListenerSpec, lost: () => void): Promise<[number, readonly string[]]> {
    const [port, ...refused] = await this.#send("listen", spec.id, listenerSettings(spec));
    this.#lost.set(spec.id, lost);
    return [Number(port), refused];
  }

  /** Calls back once when a connection or data is pending. `flush` first discards pending input. */
  async arm(id: string, incoming: () => void, flush: boolean): Promise<void> {
    this.#incoming.set(id, incoming);
    await this.#send("arm", id, flush ? ["1"] : []);
  }

  /** Accepts a connection under the ID `as`. Returns undefined if none is pending. */
  async accept(id: string, as: string): Promise<Connection["peer"] | undefined> {
    const [family, one = "", two, host = "", port] = await this.#send("accept", id, [as]);
    if (family === undefined) return undefined;
    if (family === "unix") return { family, pid: Number(one), uid: Number(two) };
    if (family === "vsock") {
      const [cid, localCid] = [Number(one), Number(host)];
      return { family, cid, port: Number(two), localCid, localPort: Number(port) };
    }
    return {
      family: family === "inet" ? "inet" : "inet6",
      host: one,
      port: Number(two),
      localHost: host,
      localPort: Number(port),
    };
  }

  /** Closes a listener or a connection. */
  async close(id: string): Promise<void> {
    this.#incoming.delete(id);
    this.#lost.delete(id);
    await this.#send("unlisten", id, []);
  }

  /** Called when the helper reports that an armed listener is readable. Disarms the listener. */
  incoming(id: string): void {
    const incoming = this.#incoming.get(id);
    this.#incoming.delete(id);
    incoming?.();
  }

  /** Reports the loss of the helper to all listeners. */
  lose(): void {
    const all = [...this.#lost.values()];
    this.#lost.clear();
    for (const lost of all) lost();
  }
}
