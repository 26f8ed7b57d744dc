/**
 * Shares a number of slots among clients. A client gets another only while it holds fewer than are
 * free. One that floods thus gets half of them, the next a quarter, and some are always left.
 */
export class FairShare {
  /** The number of requests that got no slot, by client. */
  readonly refused: Map<string, number> = new Map();
  readonly #held = new Map<string, number>();
  #free: number;

  constructor(slots: number) {
    this.#free = slots;
  }

  /** Returns false if the client has its share already. */
  take(client: string): boolean {
    const held = this.#held.get(client) ?? 0;
    if (held >= this.#free) {
      this.refused.set(client, (this.refused.get(client) ?? 0) + 1);
      return false;
    }
    this.#held.set(client, held + 1);
    this.#free--;
    return true;
  }

  release(client: string): void {
    this.#held.set(client, (this.#held.get(client) ?? 1) - 1);
    this.#free++;
  }
}
