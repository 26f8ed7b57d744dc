import { setTimeout as delay } from "node:timers/promises";
import { ContainerError } from "../errors.js";
import type { KeptDescriptor } from "../runtime.js";
import { Helper } from "./client.js";
import type { KeptState } from "./kept.js";
import { helperScript } from "./script.js";

const TAKE_OVER_PAUSE_MS = 20;

/** The options for starting a runtime's helpers. */
export interface HelperHostOptions {
  /** Directories that the shared helper holds locked. */
  readonly locks: readonly string[];
  /** The runtime's own directory, where a helper waits for the next daemon. */
  readonly directory: string;
  /** How long the helper waits for the next daemon; 0 disables adoption. */
  readonly adoptMs: number;
  readonly graceMs: number;
  readonly lockWaitMs: number;
  readonly perl: string;
  /** The helper script; the one in this package when undefined. */
  readonly script: string | undefined;
}

/** Starts helpers: one for all sandboxes, or (without cgroups) one for each. */
export class HelperHost {
  readonly #options: HelperHostOptions;
  readonly #all = new Set<Helper>();
  readonly #notes = new Map<string, string>();
  #heldUntil: number | undefined;
  #current: Helper | undefined;
  #starting: Promise<Helper> | undefined;

  constructor(options: HelperHostOptions) {
    this.#options = options;
  }

  get pid(): number {
    return this.#current === undefined || this.#current.lost ? 0 : this.#current.pid;
  }

  /** Returns the descriptors that the shared helper stores for this sandbox name. */
  keptDescriptors(sandbox: string): readonly KeptDescriptor[] {
    const helper = this.#current;
    if (helper === undefined || helper.lost) return [];
    const close = (id: string) => () => helper.closeDescriptor(id);
    return helper.descriptors.of(sandbox).map((one) => ({ ...one, close: close(one.id) }));
  }

  /** True if processes may outlive this daemon. */
  get outlives(): boolean {
    return this.#options.adoptMs > 0;
  }

  /** False while the shared helper is an adopted one without the feature `fence`. */
  get canFence(): boolean {
    return this.outlives && (this.#current?.has("fence") ?? false);
  }

  /** Stores a value for the next daemon in the shared helper; "" deletes it. */
  note(key: string, value: string): void {
    if (!this.outlives) return;
    // Keep a copy, because the notes are lost if the helper is.
    if (value === "") this.#notes.delete(key);
    else this.#notes.set(key, value);
    this.#current?.note(key, value);
  }

  noteKeys(): string[] {
    return [...this.#notes.keys()];
  }

  /** Sets the adoption deadline of all current and future helpers. */
  hold(ms: number): void {
    this.#heldUntil = performance.now() + ms;
    for (const helper of this.#all) helper.hold(ms);
  }

  /**
   * Adopts an earlier daemon's helper, or stops it if adoption is off. Starts a new one if needed.
   */
  async open(): Promise<KeptState | undefined> {
    const left = await this.#takeOver();
    if (left === undefined || this.#options.adoptMs === 0) {
      await left?.close();
      await this.shared();
      return undefined;
    }
    this.#own(left);
    this.#current = left;
    let kept: KeptState;
    try {
      kept = await left.adopt();
    } catch (error) {
      if (!left.lost) throw error;
      // Its deadline just passed, so it is exiting with its processes. The new helper waits for its
      // locks.
      await this.shared();
      return undefined;
    }
    for (const [key, value] of kept.notes) this.#notes.set(key, value);
    return kept;
  }

  /** Returns the helper that holds the locks, and restarts it if it was lost. */
  async shared(): Promise<Helper> {
    if (this.#current !== undefined && !this.#current.lost) return this.#current;
    this.#starting ??= this.#start(true).finally(() => {
      this.#starting = undefined;
    });
    const helper = await this.#starting;
    if (this.#current !== helper) {
      this.#current = helper;
      for (const [key, value] of this.#notes) helper.note(key, value);
    }
    return helper;
  }

  /** A helper for one sandbox alone. */
  async single(): Promise<Helper> {
    return this.#start(false);
  }

  async close(): Promise<void> {
    await this.#starting?.catch(() => {});
    await Promise.all([...this.#all].map((helper) => helper.close()));
  }

  /** Disconnects from the helpers, which wait for another daemon. */
  async detach(): Promise<void> {
    await this.#starting?.catch(() => {});
    await Promise.all([...this.#all].map((helper) => helper.detach()));
  }

  async #start(shared: boolean): Promise<Helper> {
    const { locks, directory, adoptMs, graceMs, lockWaitMs, perl, script } = this.#options;
    const helper = await Helper.start({
      locks: shared ? locks : [],
      graceMs,
      lockWaitMs,
      perl,
      script: script ?? (await helperScript()),
      ...(shared && adoptMs > 0 && { adopt: { ms: adoptMs, directory } }),
    });
    this.#own(helper);
    return helper;
  }

  #own(helper: Helper): void {
    this.#all.add(helper);
    if (this.#heldUntil !== undefined) {
      helper.hold(Math.max(0, this.#heldUntil - performance.now()));
    }
    void helper.ended.then(() => this.#all.delete(helper));
  }

  /** Retries on "in-use": the helper may not have noticed yet that its daemon was killed. */
  async #takeOver(): Promise<Helper | undefined> {
    const { directory, lockWaitMs } = this.#options;
    const deadline = performance.now() + lockWaitMs;
    for (;;) {
      try {
        return await Helper.takeOver(directory);
      } catch (error) {
        const busy = ContainerError.is(error) && error.code === "in-use";
        if (!busy || performance.now() > deadline) throw error;
        await delay(TAKE_OVER_PAUSE_MS);
      }
    }
  }
}
