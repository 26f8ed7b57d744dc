/**
 * The receive flow-control window (RFC 9113 §6.9). Bytes count against it until they are consumed
 * and announced to the peer. A WINDOW_UPDATE is sent once half the window can be announced.
 */
export class ReceiveWindow {
  readonly #bytes: number;
  #unread = 0;
  #unannounced = 0;

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  /** Bytes received but not yet consumed. */
  get unread(): number {
    return this.#unread;
  }

  /** Records received bytes. Returns false if the peer exceeded the window. */
  received(bytes: number): boolean {
    this.#unread += bytes;
    return this.#unread + this.#unannounced <= this.#bytes;
  }

  /** Records consumed bytes. Returns the window increment to send now, or 0. */
  consumed(bytes: number): number {
    this.#unread -= bytes;
    this.#unannounced += bytes;
    if (this.#unannounced < this.#bytes / 2) return 0;
    const announced = this.#unannounced;
    this.#unannounced = 0;
    return announced;
  }
}
