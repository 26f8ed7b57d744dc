// Virtual time. Everything that a simulated process waits for is an event of this one queue.

/** Monday, 2 March 2026, 10:00 UTC. */
const EPOCH_MS = Date.UTC(2026, 2, 2, 10);
/** Node runs all microtasks between two immediates, so a batch needs only one turn of its loop. */
const BATCH = 200;

/** An event's owner. The events of a dead owner are dropped. */
export interface Owner {
  readonly isAlive: boolean;
}

export interface Event {
  readonly at: number;
  readonly order: number;
  readonly owner: Owner | undefined;
  /** Set it to undefined to cancel the event. */
  run: (() => void) | undefined;
}

const isBefore = (a: Event, b: Event) => a.at < b.at || (a.at === b.at && a.order < b.order);

export class Clock {
  /** Milliseconds since the simulation began. */
  now = 0;
  /** The number of events so far. Two runs of one seed must agree on it. */
  events = 0;
  #wallOffsetMs = EPOCH_MS;
  readonly #heap: Event[] = [];

  /** The date, in milliseconds since the epoch. */
  get wall(): number {
    return Math.floor(this.now + this.#wallOffsetMs);
  }

  /** Moves the date forward. Timers and monotonic clocks do not notice. */
  skipDate(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  /** Moves all clocks forward, as if every machine had been suspended. */
  suspend(ms: number): void {
    this.now += ms;
  }

  after(ms: number, run: () => void, owner?: Owner): Event {
    const event = { at: this.now + ms, order: this.events++, owner, run };
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0 && isBefore(event, heap[(index - 1) >> 1])) {
      heap[index] = heap[(index - 1) >> 1];
      index = (index - 1) >> 1;
    }
    heap[index] = event;
    return event;
  }

  /** Never resolves if the owner dies first. */
  sleep(ms: number, owner?: Owner): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve, owner));
  }

  /** Waits for a condition for at most `limitMs`, and returns whether it came true. */
  async until(condition: () => unknown, limitMs: number): Promise<boolean> {
    const deadline = this.now + limitMs;
    while (!condition()) {
      if (this.now >= deadline) return false;
      await this.sleep(250);
    }
    return true;
  }

  /** Runs events, each with all of its microtasks, until `work` settles. */
  run<T>(work: Promise<T>, onError: (error: unknown) => void): Promise<T> {
    let isDone = false;
    const step = () => {
      try {
        if (!isDone) this.#runNext();
      } catch (error) {
        onError(error);
      }
    };
    const batch = () => {
      if (isDone) return;
      for (let count = 0; count < BATCH; count++) setImmediate(step);
      setImmediate(batch);
    };
    batch();
    return work.finally(() => {
      isDone = true;
    });
  }

  #runNext(): void {
    for (let event = this.#pop(); event !== undefined; event = this.#pop()) {
      if (event.run === undefined || event.owner?.isAlive === false) continue;
      this.now = Math.max(this.now, event.at);
      event.run();
      return;
    }
  }

  #pop(): Event | undefined {
    const heap = this.#heap;
    const [first] = heap;
    const last = heap.pop();
    if (last === undefined || last === first) return first;
    let index = 0;
    for (let child = 1; child < heap.length; child = 2 * index + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1], heap[child])) child++;
      if (!isBefore(heap[child], last)) break;
      heap[index] = heap[child];
      index = child;
    }
    heap[index] = last;
    return first;
  }
}
