import { KvError } from "@flotilla/kv-client";

/** Maximum number of calls waiting for a slot. */
const WAITING_MAX = 10_000;

/** A FIFO counting semaphore that limits concurrent calls. */
export class Slots {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  /** Resolves to a release function. Rejects if the signal aborts or too many calls are waiting. */
  async take(signal: AbortSignal): Promise<() => void> {
    if (this.#free > 0) {
      this.#free--;
    } else {
      if (this.#waiting.length >= WAITING_MAX) throw new KvError("too-many-requests");
      await this.#waitForSlot(signal);
    }
    let taken = true;
    return () => {
      if (!taken) return;
      taken = false;
      this.#release();
    };
  }

  async #waitForSlot(signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const turn = (): void => {
        signal.removeEventListener("abort", gone);
        resolve();
      };
      const gone = (): void => {
        this.#waiting.splice(this.#waiting.indexOf(turn), 1);
        reject(new KvError("cancelled", "the client disconnected"));
      };
      signal.addEventListener("abort", gone, { once: true });
      this.#waiting.push(turn);
    });
  }

  #release(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free++;
    else next();
  }
}
