import { KvError } from "@flotilla/kv-client";

/** Maximum number of concurrent pins. */
export const PINS_MAX = 10_000;

/** Keeps revisions from `floor` onwards readable until it is released. */
export class Pin {
  readonly floor: number;
  readonly #ended: (pin: Pin) => void;
  #state: "open" | "released" | "broken" = "open";

  constructor(floor: number, ended: (pin: Pin) => void) {
    this.floor = floor;
    this.#ended = ended;
  }

  release(): void {
    if (this.#state !== "open") return;
    this.#state = "released";
    this.#ended(this);
  }

  /** Invalidates the pin, because its state has been replaced. */
  break(): void {
    if (this.#state === "open") this.#state = "broken";
  }

  /** Throws KvError `cancelled` if the state was replaced. */
  check(): void {
    if (this.#state === "broken") throw replaced();
  }
}

/** Returns the error for a reader whose state has been replaced. */
export function replaced(): KvError {
  return new KvError("cancelled", "a snapshot from the leader replaced the state");
}

/**
 * The revisions held by long-running readers. Compaction takes effect immediately but frees no
 * pinned version, so history grows until the slowest reader finishes.
 */
export class Pins {
  readonly #pins = new Set<Pin>();
  /** Number of pins per floor. Thousands may hold the same revision. */
  readonly #floors = new Map<number, number>();
  readonly #released: () => void;
  #lowest = Number.POSITIVE_INFINITY;

  /** `released` is called after a pin is released, so that more can be freed. */
  constructor(released: () => void) {
    this.#released = released;
  }

  /** Throws KvError `too-many-requests` beyond {@link PINS_MAX}. */
  add(floor: number): Pin {
    if (this.#pins.size >= PINS_MAX) throw new KvError("too-many-requests");
    const pin = new Pin(floor, (ended) => this.#remove(ended));
    this.#pins.add(pin);
    this.#floors.set(floor, (this.#floors.get(floor) ?? 0) + 1);
    this.#lowest = Math.min(this.#lowest, floor);
    return pin;
  }

  /** Returns the revision up to which history may be freed: at most `compactRevision`. */
  floor(compactRevision: number): number {
    return Math.min(compactRevision, this.#lowest);
  }

  /** Invalidates all pins. */
  break(): void {
    for (const pin of this.#pins) pin.break();
    this.#pins.clear();
    this.#floors.clear();
    this.#lowest = Number.POSITIVE_INFINITY;
  }

  #remove(pin: Pin): void {
    if (!this.#pins.delete(pin)) return;
    const left = this.#floors.get(pin.floor)! - 1;
    if (left > 0) this.#floors.set(pin.floor, left);
    else {
      this.#floors.delete(pin.floor);
      if (pin.floor === this.#lowest) this.#lowest = Math.min(...this.#floors.keys());
    }
    this.#released();
  }
}
