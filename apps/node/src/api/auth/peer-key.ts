import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";

const SCHEME = "Flotilla-Peer";
/** How old or new a signature may be: machines' clocks differ. */
export const TOLERANCE_MS = 5 * 60_000;

/** A key for a cluster that has none yet. */
export function newPeerKey(): string {
  return randomBytes(32).toString("hex");
}

/**
 * The key that the cluster's nodes know from the store, and that they sign their requests to each other
 * with. It never crosses the API: a signature holds for one method and path, and a few minutes.
 */
export class PeerKey {
  readonly #key: string;
  readonly #now: () => number;

  constructor(key: string, now: () => number = Date.now) {
    this.#key = key;
    this.#now = now;
  }

  /** The `authorization` of a request. */
  sign(method: string, path: string): string {
    const time = this.#now();
    return `${SCHEME} ${time}.${this.#mac(`${time} ${method} ${path}`)}`;
  }

  /**
   * How long ago another node of the cluster signed it, in milliseconds: as far as the two clocks differ, mostly.
   * undefined where none did. It is good for {@link TOLERANCE_MS}.
   */
  ageOf(authorization: string, method: string, path: string): number | undefined {
    const [, time = "", mac = ""] =
      /^Flotilla-Peer (\d{1,15})\.([0-9a-f]{64})$/.exec(authorization) ?? [];
    const own = this.#mac(`${time} ${method} ${path}`);
    if (mac === "" || !timingSafeEqual(Buffer.from(mac), Buffer.from(own))) return undefined;
    return this.#now() - Number(time);
  }

  #mac(text: string): string {
    return createHmac("sha256", this.#key).update(text).digest("hex");
  }
}
