import type { Acceptance, Consequence } from "./api/consequences.js";
import { describeRefusal, unaccepted } from "./consequences.js";
import { ClientError } from "./errors.js";

/** Options of a {@link Consent}. */
export interface ConsentOptions {
  /** The names and codes that the caller has accepted in advance. */
  readonly accept?: readonly string[] | undefined;
  /** Asks a person about the others, and resolves to true if they accept all. */
  readonly ask?: ((consequences: readonly Consequence[]) => Promise<boolean>) | undefined;
}

/**
 * The consequences that one command or call has accepted.
 *
 * @example
 * ```ts
 * await consent.send((acceptance) => api.deployments.submit("shop", id, { request, ...acceptance }));
 * ```
 */
export class Consent {
  readonly #accept: string[];
  readonly #ask: ConsentOptions["ask"];

  constructor({ accept = [], ask }: ConsentOptions = {}) {
    this.#accept = [...accept];
    this.#ask = ask;
  }

  /** The fields to add to a request's body. */
  get acceptance(): Acceptance {
    return this.#accept.length === 0 ? {} : { accept: [...this.#accept] };
  }

  /** Returns those of the consequences that are not accepted so far. */
  missing(consequences: readonly Consequence[] = []): Consequence[] {
    return unaccepted(consequences, this.#accept);
  }

  /** Asks about the consequences that are not accepted yet. Rejects with `not-accepted` if any remains. */
  async require(consequences: readonly Consequence[] = []): Promise<void> {
    const missing = this.missing(consequences);
    if (missing.length === 0) return;
    if (await this.#ask?.(missing)) {
      this.#accept.push(...missing.map(({ name }) => name));
      return;
    }
    const { message, details, hint } = describeRefusal(missing);
    throw new ClientError("not-accepted", message, { details, hint, consequences: missing });
  }

  /**
   * Makes a request. If the cluster refuses it for consequences, this asks about them and repeats it.
   * Each repetition needs a new answer.
   */
  async send<T>(request: (acceptance: Acceptance) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await request(this.acceptance);
      } catch (error) {
        if (!ClientError.is(error) || this.missing(error.consequences).length === 0) throw error;
        await this.require(error.consequences);
      }
    }
  }
}
