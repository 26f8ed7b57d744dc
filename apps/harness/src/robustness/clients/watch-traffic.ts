import { connect, KvError } from "@flotilla/kv/client";
import type { WatchChecker, WatchSpec } from "../check/watch-checker.js";
import { ALL_KEYS, under } from "../model/operation.js";
import { fromEvent, toBytes } from "./convert.js";
import { between, pause, pick, type Traffic } from "./traffic.js";

/** The maximum lifetime of a watch before it is cancelled and resumed. */
const LIFE_MS_MAX = 15_000;
/** How far behind the newest revision a watch from the past begins. */
const PAST_MAX = 2_000;

type Shape = Omit<WatchSpec, "name" | "from">;

/** Watchers that run until they are told to end, which is after the last operation. */
export class Watchers {
  readonly #traffic: Traffic;
  readonly #signal: AbortSignal;
  readonly #current = new Map<string, WatchChecker>();
  readonly #running: Promise<void>[] = [];
  /** Watches that were resumed. */
  resumed = 0;

  constructor(traffic: Traffic, signal: AbortSignal) {
    this.#traffic = traffic;
    this.#signal = signal;
  }

  /**
   * Starts a watch of all keys on each member, which feeds the replay, and `narrow` other watches.
   */
  start(narrow: number): void {
    const { endpoints, random } = this.#traffic;
    for (const [i, endpoint] of endpoints.entries()) {
      this.#running.push(this.#follow(`all-${i + 1}`, [endpoint], { ...ALL_KEYS, prevKv: true }));
    }
    for (let i = 0; i < narrow; i++) {
      const own = i % 4 === 3 ? endpoints : [endpoints[i % endpoints.length] as string];
      this.#running.push(this.#follow(`watch-${i + 1}`, own, drawShape(random)));
    }
  }

  /** The names of the watchers that have not delivered all events. */
  get behind(): readonly string[] {
    const { newest, floor } = this.#traffic.checker;
    if (newest < floor) return [`nobody told ${newest + 1} to ${floor}`];
    return [...this.#current].filter(([, { complete }]) => !complete).map(([name]) => name);
  }

  get events(): number {
    return this.#events;
  }

  #events = 0;

  async end(): Promise<void> {
    await Promise.all(this.#running);
  }

  /** One watcher: each of its watches begins where the one before ended, unless that is compacted. */
  async #follow(name: string, endpoints: readonly string[], shape: Shape): Promise<void> {
    const { checker, random } = this.#traffic;
    await using client = connect({ endpoints });
    const all = name.startsWith("all");
    let from: number | undefined = all ? checker.newest + 1 : undefined;
    while (!this.#signal.aborted) {
      const spec: WatchSpec = { ...shape, name, ...(from === undefined ? {} : { from }) };
      const watch = checker.watch(spec);
      this.#current.set(name, watch);
      const life = between(random, 1_000, LIFE_MS_MAX);
      const goesOn = await this.#during(this.#traffic.signal.aborted ? null : life, (signal) =>
        this.#watch(client, watch, all, signal),
      );
      checker.unwatch(watch);
      this.#events += watch.events;
      if (!goesOn) from = all ? checker.newest + 1 : undefined;
      else if (watch.seen > 0) {
        const back = all || random() < 0.7 ? 0 : between(random, 0, PAST_MAX);
        from = Math.max(watch.seen + 1 - back, checker.compactAsked + 1, 2);
        this.resumed++;
      }
    }
  }

  /**
   * Runs `work` until the watchers stop or `ms` has passed. It uses its own timer, because Node can
   * garbage-collect an AbortSignal.timeout that only AbortSignal.any references, so that it never
   * fires.
   */
  async #during<T>(ms: number | null, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const over = new AbortController();
    const end = (): void => over.abort();
    const timer = ms === null ? undefined : setTimeout(end, ms);
    this.#signal.addEventListener("abort", end, { once: true });
    if (this.#signal.aborted) end();
    try {
      return await work(over.signal);
    } finally {
      clearTimeout(timer);
      this.#signal.removeEventListener("abort", end);
    }
  }

  /** Returns true if the watch ended only because of the signal. */
  async #watch(
    client: ReturnType<typeof connect>,
    watch: WatchChecker,
    all: boolean,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { checker, recorder } = this.#traffic;
    const { key, end, prevKv, filter, from, name } = watch.spec;
    const batches = client.watch(toBytes(key), {
      ...(end === undefined ? {} : { rangeEnd: toBytes(end) }),
      ...(filter === undefined ? {} : { filters: [filter] }),
      ...(from === undefined ? {} : { startRevision: from }),
      prevKv,
      progressNotify: true,
      signal,
    });
    try {
      for await (const { revision, events } of batches) {
        const batch = { revision, events: events.map(fromEvent) };
        if (all) checker.observeAll(watch, batch);
        else checker.observe(watch, batch);
      }
      return true;
    } catch (error) {
      const next = Math.max(watch.seen + 1, from ?? 0);
      const compacted = KvError.is(error) && error.code === "compacted";
      recorder.note(`watch ${name} ended before ${next}: ${String(error)}`);
      if (!compacted || next > checker.compactAsked) {
        const what = `watch ${name} ended before revision ${next}: ${String(error)}`;
        recorder.violation({ guarantee: "watch: resumable", what });
      }
      await pause(200, this.#signal);
      return false;
    }
  }
}

function drawShape(random: () => number): Shape {
  const group = `kv/${between(random, 0, 7)}/`;
  const interval = pick(random, [
    under("kv/"),
    under(group),
    { key: `${group}1` },
    { key: `${group}0` },
    under("bank/"),
    under("lease/"),
  ]);
  const filter = pick(random, [undefined, undefined, "no-put", "no-delete"] as const);
  return { ...interval, prevKv: random() < 0.5, ...(filter === undefined ? {} : { filter }) };
}
