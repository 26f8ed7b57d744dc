import type { Consequence, Warning } from "@flotilla/client";

/** The things that the plan of a restore has to say. It is refused until its request names each consequence. */
export class Notices {
  readonly #warnings = new Set<Warning>();
  readonly #consequences = new Map<string, Consequence>();

  /** Adds warnings and consequences. The first consequence of each name stays. */
  add(...notices: readonly (Warning | Consequence)[]): void {
    for (const notice of notices) {
      if (typeof notice === "string") this.#warnings.add(notice);
      else if (!this.#consequences.has(notice.name)) this.#consequences.set(notice.name, notice);
    }
  }

  get warnings(): Warning[] {
    return [...this.#warnings];
  }

  get consequences(): Consequence[] {
    return [...this.#consequences.values()];
  }
}
