import { basename, join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { withLimit } from "../../../limited.js";
import { PassLoop } from "../../../pass-loop.js";
import { encodeRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import { UPLOADS_DIRECTORY } from "../../projects/index.js";
import { entriesOf, writtenUploads } from "../../volumes/index.js";
import { CONTENT } from "./tree.js";
import type { UploadCopy } from "./upload-copy.js";

/** The shortest pause between two periodic looks at a copy. */
const INTERVAL_MS = 10_000;
/** A large copy gets a longer pause, so that an idle machine reads about 50 entries a second for it. */
const PAUSE_MS_PER_ENTRY = 20;
const PAUSE_MS_MAX = 300_000;
/** How long a start or a stop waits for the disk and the store. */
const LOOK_MS = 5_000;
/** A file's time may be this much earlier than the clock was at its change. */
const CLOCK_LAG_MS = 2_000;

type Context = Pick<FeatureContext, "store" | "keys" | "view" | "machineId" | "log">;

/** A copy that a container mounts, or whose last result the store has yet to get. */
interface Watched {
  readonly unit: string;
  readonly copy: UploadCopy;
  isMounted: boolean;
  /** Undefined until a look has succeeded. */
  hasWrites?: boolean;
  /** No change before this time, in milliseconds since the epoch, was a write. */
  cleanUntil: number;
  /** The time of the next periodic look, by `performance.now()`. */
  dueAt: number;
}

/**
 * Reports the copies of uploads that this machine's containers have written to. It looks at a copy when its
 * unit starts or stops, when a rollout changes, and periodically until it has found a write.
 */
export class UploadWatch implements AsyncDisposable {
  readonly #context: Context;
  readonly #root: string;
  /** By the name of the copy's directory. */
  readonly #watched = new Map<string, Watched>();
  readonly #closing = new AbortController();
  #loop: PassLoop | undefined;

  constructor(context: Context, root: string = UPLOADS_DIRECTORY) {
    this.#context = context;
    this.#root = root;
  }

  /** Starts the periodic looks. */
  start(): void {
    const { view, log } = this.#context;
    const isSettled = (one: Watched): boolean => one.hasWrites === true && this.#isRecorded(one);
    const loop = new PassLoop({
      task: "record the writes to uploads",
      pass: () => this.pass(),
      intervalMs: INTERVAL_MS,
      log,
      rest: { when: () => this.#watched.values().every(isSettled), until: [] },
    });
    this.#loop = loop;

    // A start-first rollout must learn of a recent write before its extra instance serves.
    let version = view.versionOf("rollout");
    view.onChange(() => {
      if (this.#watched.size === 0 || version === view.versionOf("rollout")) return;
      version = view.versionOf("rollout");
      for (const one of this.#watched.values()) {
        if (!view.rollouts.get(one.unit.replace(/@.*\./, "@."))?.value.strategy.surge) continue;
        one.dueAt = 0;
        loop.wake();
      }
    });
  }

  /** Stops looking at a unit's copies. A merge in progress would look like writes. */
  suspend(unit: string): void {
    for (const [name, one] of this.#watched) if (one.unit === unit) this.#watched.delete(name);
  }

  /** Begins to watch the copies with which a unit starts, or runs already. */
  watch(unit: string, copies: readonly UploadCopy[]): void {
    for (const copy of copies) {
      const watched = { unit, copy, isMounted: true, cleanUntil: 0, dueAt: 0 };
      this.#watched.set(basename(copy.directory), watched);
    }
    if (copies.length > 0) this.#loop?.wake();
  }

  /** Records the writes of a unit that is about to stop. It never rejects, and the periodic pass retries. */
  async beforeStop(unit: string): Promise<void> {
    const own = [...this.#watched.values()].filter((one) => one.unit === unit);
    if (own.length === 0) return;
    try {
      await withLimit(this.#closing.signal, LOOK_MS, async (signal) => {
        for (const one of own) await this.#update(one, signal);
      });
    } catch (error) {
      const { log } = this.#context;
      log.warn({ unit, reason: messageOf(error) }, "cannot record the writes to an upload");
      for (const one of own) one.dueAt = 0;
      this.#loop?.resume();
    }
  }

  /** Takes the last look at the copies of a unit that has stopped. */
  async release(unit: string): Promise<void> {
    for (const one of this.#watched.values()) if (one.unit === unit) one.isMounted = false;
    await this.beforeStop(unit);
  }

  /** Looks at the copies that are due, and withdraws the records of those that a user has deleted. */
  async pass(): Promise<void> {
    const { view, store, keys, machineId } = this.#context;
    const { signal } = this.#closing;
    for (const one of [...this.#watched.values()]) {
      if (one.dueAt <= performance.now()) await this.#update(one, signal);
      else await this.#record(one, signal);
    }

    for (const { machine, directory } of view.connected ? writtenUploads(view) : []) {
      const name = basename(directory);
      if (machine !== machineId || this.#watched.has(name)) continue;
      if ((await entriesOf(join(this.#root, name))).includes(CONTENT)) continue;
      await store.delete(keys.of("writtenUpload", `${name}/${machineId}`), { signal });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#loop?.[Symbol.asyncDispose]();
  }

  async #update(one: Watched, signal: AbortSignal): Promise<void> {
    if (one.hasWrites !== true) {
      const startedAt = Date.now();
      const { hasWrites, entries } = await one.copy.look(one.cleanUntil, signal);
      // Another look may have found a write meanwhile.
      one.hasWrites ||= hasWrites;
      one.cleanUntil = startedAt - CLOCK_LAG_MS;
      // The pass itself waits for `INTERVAL_MS`.
      one.dueAt = performance.now() + Math.min(entries * PAUSE_MS_PER_ENTRY, PAUSE_MS_MAX);
    }
    await this.#record(one, signal);
  }

  async #record(one: Watched, signal: AbortSignal): Promise<void> {
    const { view, store, keys, machineId } = this.#context;
    const name = basename(one.copy.directory);
    if (this.#watched.get(name) !== one || one.hasWrites === undefined) return;
    if (!this.#isRecorded(one)) {
      if (!view.connected) return;
      const key = keys.of("writtenUpload", `${name}/${machineId}`);
      const { revision } = await (one.hasWrites
        ? store.put(key, encodeRecord("writtenUpload", { unit: one.unit }), { signal })
        : store.delete(key, { signal }));
      await view.reaches(revision, signal);
    }
    if (!one.isMounted && this.#watched.get(name) === one) this.#watched.delete(name);
  }

  #isRecorded({ copy, hasWrites }: Watched): boolean {
    const { view, machineId } = this.#context;
    return view.records.writtenUpload.has(`${basename(copy.directory)}/${machineId}`) === hasWrites;
  }
}
