import { messageOf } from "@flotilla/internal";
import type { Records } from "../../state/records.js";
import type { Successor } from "../../state/rollouts/successors.js";

/** Has a machine fetch the images of a unit file. That is all that one without the capability `successors` can do. */
export type FetchImages = (machine: string, content: string, signal: AbortSignal) => Promise<void>;

/** The result of a preparation. */
export type Answer = Pick<Records["replacement"], "phase" | "problem">;

interface Fetch {
  readonly cancel: AbortController;
  answer?: Answer;
}

/** The leader's preparations for machines that cannot prepare. One that a pass does not ask for is aborted. */
export class ImageFetches {
  readonly #fetchImages: FetchImages | undefined;
  readonly #fetches = new Map<string, Fetch>();
  readonly #asked = new Set<string>();

  constructor(fetchImages: FetchImages | undefined) {
    this.#fetchImages = fetchImages;
  }

  /** Whether any fetch is in progress, or has an answer that is still to be stored. */
  get isBusy(): boolean {
    return this.#fetches.size > 0;
  }

  /** Begins the fetch that `key` names, and returns its result once there is one. */
  answerFor(key: string, { machine, file }: Successor): Answer | undefined {
    if (this.#fetchImages === undefined) return { phase: "ready" };
    this.#asked.add(key);
    const known = this.#fetches.get(key);
    if (known !== undefined) return known.answer;

    const fetch: Fetch = { cancel: new AbortController() };
    this.#fetches.set(key, fetch);
    this.#fetchImages(machine, file.content, fetch.cancel.signal).then(
      () => {
        fetch.answer = { phase: "ready" };
      },
      (error: unknown) => {
        fetch.answer = { phase: "refused", problem: { cause: "image", message: messageOf(error) } };
      },
    );
    return undefined;
  }

  /** Ends a pass. */
  abortUnasked(): void {
    for (const [key, { cancel }] of this.#fetches) {
      if (this.#asked.has(key)) continue;
      cancel.abort();
      this.#fetches.delete(key);
    }
    this.#asked.clear();
  }
}
