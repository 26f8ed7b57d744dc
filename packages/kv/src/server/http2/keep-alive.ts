/** How pings keep a connection, and how many of them are too many; grpc-go's and etcd's defaults. */
export interface KeepAlive {
  /** A client may not ping more often than this, in milliseconds. */
  readonly minTimeMs: number;
  /** Silence between two of the server's own pings, in milliseconds. */
  readonly intervalMs: number;
  /** A ping that is not answered for so long ends the connection, in milliseconds. */
  readonly timeoutMs: number;
}

export const KEEP_ALIVE: KeepAlive = {
  minTimeMs: 5_000,
  intervalMs: 2 * 60 * 60 * 1_000,
  timeoutMs: 20_000,
};

/** Pings before their time, with nothing sent in between, that are forgiven. */
const STRIKES_MAX = 2;

/** Pings of one connection, both ways. */
export class Pings {
  readonly #keepAlive: KeepAlive;
  readonly #ping: () => void;
  readonly #dead: () => void;
  #timer: NodeJS.Timeout;
  #strikes = 0;
  #pinged = Number.NEGATIVE_INFINITY;

  /** `ping` sends one; `dead` is called when none of them is answered. */
  constructor(keepAlive: KeepAlive, ping: () => void, dead: () => void) {
    this.#keepAlive = keepAlive;
    this.#ping = ping;
    this.#dead = dead;
    this.#timer = this.#next();
  }

  /** An answer was sent: whoever gets answers may ping for them (grpc-go measures its window so). */
  answered(): void {
    this.#strikes = 0;
    this.#pinged = Number.NEGATIVE_INFINITY;
  }

  /** The client pings; false when that is too often. */
  received(now: number): boolean {
    if (now - this.#pinged < this.#keepAlive.minTimeMs) this.#strikes++;
    this.#pinged = now;
    return this.#strikes <= STRIKES_MAX;
  }

  /** The client answers a ping. */
  acknowledged(): void {
    clearTimeout(this.#timer);
    this.#timer = this.#next();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #next(): NodeJS.Timeout {
    // After a stall, timers run before the socket is read. The answer may be waiting there.
    const expired = (): void => {
      const timer = this.#timer;
      setImmediate(() => {
        if (this.#timer === timer) this.#dead();
      });
    };
    const ping = (): void => {
      this.#timer = setTimeout(expired, this.#keepAlive.timeoutMs).unref();
      this.#ping();
    };
    return setTimeout(ping, this.#keepAlive.intervalMs).unref();
  }
}
