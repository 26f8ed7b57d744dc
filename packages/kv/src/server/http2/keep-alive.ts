/** Keep-alive ping settings. The defaults are those of grpc-go and etcd. */
export interface KeepAlive {
  /** A client may not ping more often than this, in milliseconds. */
  readonly minTimeMs: number;
  /** Interval between the server's pings, in milliseconds. */
  readonly intervalMs: number;
  /** A ping that is not answered for so long ends the connection, in milliseconds. */
  readonly timeoutMs: number;
}

export const KEEP_ALIVE: KeepAlive = {
  minTimeMs: 5_000,
  intervalMs: 2 * 60 * 60 * 1_000,
  timeoutMs: 20_000,
};

/** Number of early pings tolerated while the server sends nothing. */
const STRIKES_MAX = 2;

/** Sends keep-alive pings on a connection and limits the client's pings. */
export class Pings {
  readonly #keepAlive: KeepAlive;
  readonly #ping: () => void;
  readonly #dead: () => void;
  #timer: NodeJS.Timeout;
  #strikes = 0;
  #pinged = Number.NEGATIVE_INFINITY;

  /** `ping` sends a ping. `dead` is called if one is not acknowledged in time. */
  constructor(keepAlive: KeepAlive, ping: () => void, dead: () => void) {
    this.#keepAlive = keepAlive;
    this.#ping = ping;
    this.#dead = dead;
    this.#timer = this.#next();
  }

  /** Resets the strikes when a response is sent: grpc-go pings on data to size its window. */
  answered(): void {
    this.#strikes = 0;
    this.#pinged = Number.NEGATIVE_INFINITY;
  }

  /** Records a client ping. Returns false if the client pings too often. */
  received(now: number): boolean {
    if (now - this.#pinged < this.#keepAlive.minTimeMs) this.#strikes++;
    this.#pinged = now;
    return this.#strikes <= STRIKES_MAX;
  }

  /** Records the client's acknowledgement of a ping. */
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
