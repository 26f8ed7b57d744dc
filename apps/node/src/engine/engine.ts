import { messageOf } from "@flotilla/internal";
import { type KeyValue, KvError } from "@flotilla/kv";
import type { Action } from "@flotilla/scheduler";
import type { Logger } from "pino";
import type { MachinePresence } from "../agent/presence/machine-presence.js";
import { PassLoop } from "../pass-loop.js";
import type { RegistryKeys } from "../state/keys.js";
import type { ClusterPlanner } from "../state/placement/cluster-planner.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { nested, outcomes, transactions } from "../state/writes/guarded-writes.js";
import { putOp, touchOp, unchanged } from "../state/writes/registry.js";
import { REQUEST_BYTES } from "../store/node-store.js";
import { txnOpsMax } from "../store/txn-limit.js";
import { Attempts } from "./attempts.js";
import { endTerm } from "./commit.js";
import { type Decision, decisions } from "./placement/decisions.js";
import type { PlacementWindow } from "./placement/placement-window.js";

export interface EngineOptions {
  readonly store: KeyValue;
  /** The store's maximum request size in bytes. Defaults to etcd's default. */
  readonly requestBytes?: number | undefined;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly presence: Pick<MachinePresence, "lease" | "onRegistered">;
  readonly planner: ClusterPlanner;
  readonly machineId: string;
  /** Pause between plans when nothing changes, milliseconds (fleet's engine_reconcile_interval). */
  readonly intervalMs: number;
  /** Writes records that the next plan depends on. If it rejects, no plan is made. */
  readonly beforePlan?: ((leadership: number) => Promise<void>) | undefined;
  /** Runs before each step of a pass: see `parseAhead`. */
  readonly prepare?: () => Promise<void>;
  /** Decides before each plan which silent machines keep their units: see `FailoverBrake`. */
  readonly brake?: { assess(): Promise<number | undefined> } | undefined;
  /** Returns the actions of a plan that may be written now: see `ShutdownGate`. */
  readonly admit?: (actions: readonly Action[]) => readonly Action[];
  /** Runs after all controllers, to write what they have asked for: see `ReplacementController`. */
  readonly afterControllers?: Controller;
  /** Without it, every plan is written whole. */
  readonly window?: PlacementWindow;
  readonly log: Logger;
}

/** A controller that runs only on the engine leader, after each of its passes. */
export interface Controller {
  /**
   * `leadership` fences the writes: pass it to `commit`. Resolves to the
   * milliseconds until it must run again even if nothing changes.
   */
  run(leadership: number): Promise<number | undefined>;
}

/**
 * Consecutive plans without effect before the engine pauses. Each may merely have lost to a
 * concurrent change.
 */
const EMPTY_PLANS_MAX = 3;

/** Plans are not split further than this, in bytes. */
const REQUEST_BYTES_MIN = 4_096;

/** The maximum delay of Node's timers. */
const WAKE_MS_MAX = 2 ** 31 - 1;

/**
 * Decides where units run. The leader holds the `engine` key under its machine's lease. A plan is
 * one transaction that rewrites that key, and succeeds only if the key is unchanged since the plan
 * was made. This fences a deposed leader's writes, however late they arrive, and also the leader's
 * own outdated plans. Each unit has further conditions: see `decisions`.
 */
export class Engine implements AsyncDisposable {
  readonly #options: EngineOptions;
  readonly #stopListening: () => void;
  readonly #loop: PassLoop;
  #decisions = 0;
  /** The number of consecutive plans that wrote nothing. */
  #emptyPlans = 0;
  /** No plan is written before this time, from `performance.now()`. */
  #pausedUntil = 0;
  readonly #controllers = new Map<string, Controller>();
  readonly #attempts: Attempts;
  #alarm: NodeJS.Timeout | undefined;
  /** Lowered if the store has a smaller --max-request-bytes. */
  #requestBytes: number;
  /** The consecutive passes whose plan could not be made or written, and the last cause. */
  #failures = { count: 0, reason: "" };

  constructor(options: EngineOptions) {
    this.#options = options;
    const { intervalMs, log } = options;
    this.#requestBytes = options.requestBytes ?? REQUEST_BYTES;
    this.#attempts = new Attempts("run the controller for", log);
    this.#loop = new PassLoop({
      task: "run the engine",
      pass: () => this.#pass(),
      intervalMs,
      log,
      paced: true,
    });
    this.#stopListening = options.view.onChange(() => this.#loop.wake());
    options.presence.onRegistered(() => this.#loop.wake());
  }

  /** Adds a controller. Its failures are reported under `name`, and do not block the others. */
  addController(name: string, controller: Controller): void {
    this.#controllers.set(name, controller);
    this.#loop.wake();
  }

  get leading(): boolean {
    return this.#options.view.engine?.value === this.#options.machineId;
  }

  /** Decisions written since the start. */
  get decisions(): number {
    return this.#decisions;
  }

  /** Why placement makes no progress, or undefined if it does. */
  get stall(): string | undefined {
    if (this.#failures.count > 1) return this.#failures.reason;
    const isPaused = performance.now() < this.#pausedUntil;
    return isPaused ? "the store rejects every decision as outdated" : undefined;
  }

  /** Stops deciding and lets another engine lead at once. */
  async resign(): Promise<void> {
    await this[Symbol.asyncDispose]();
    const { store, keys, view } = this.#options;
    const held = this.leading ? view.engine : undefined;
    if (held === undefined) return;
    await store.txn(endTerm(keys, held.createRevision), { signal: AbortSignal.timeout(2_000) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopListening();
    clearTimeout(this.#alarm);
    await this.#loop[Symbol.asyncDispose]();
  }

  async #pass(): Promise<void> {
    const { view, presence, prepare } = this.#options;
    if (!view.connected || presence.lease === undefined) return;
    if (view.engine === undefined) await this.#campaign(presence.lease);
    const leadership = this.leading ? view.engine?.createRevision : undefined;
    if (leadership === undefined) return;
    await prepare?.();
    await this.#options.beforePlan?.(leadership);
    const reassess = await this.#options.brake?.assess();
    await prepare?.();
    await this.#place(leadership);
    const controllers = new Map(this.#controllers);
    const { afterControllers } = this.#options;
    if (afterControllers) controllers.set("replacements", afterControllers);
    const wait = await this.#attempts.each(controllers.keys(), async (name) => {
      await prepare?.();
      return controllers.get(name)?.run(leadership);
    });
    clearTimeout(this.#alarm);
    const ms = Math.min(wait ?? Infinity, reassess ?? Infinity, WAKE_MS_MAX);
    this.#alarm = setTimeout(() => this.#loop.wake(), ms).unref();
  }

  async #place(leadership: number): Promise<void> {
    const { planner, window, admit } = this.#options;
    try {
      // Even without a plan, so that the changes of a large submission do not pile up.
      const scheduler = planner.current();
      if (window?.isOpen() === false) return;
      const planned = scheduler.plan().actions;
      const actions = admit?.(planned) ?? planned;
      await this.carryOut(window?.select(actions) ?? actions, leadership);
      this.#failures.count = 0;
    } catch (error) {
      this.#failures = { count: this.#failures.count + 1, reason: messageOf(error) };
      const code = KvError.is(error) ? error.code : undefined;
      if (code === "request-too-large" && this.#requestBytes > REQUEST_BYTES_MIN) {
        this.#requestBytes /= 2;
        this.#loop.wake();
      }
      throw error;
    }
  }

  async #campaign(lease: bigint): Promise<void> {
    const { store, keys, machineId, view, log } = this.#options;
    const result = await store.txn({
      compare: [unchanged(keys.engine, 0)],
      success: [putOp(keys.engine, machineId, lease)],
    });
    if (!result.succeeded) return;
    log.info("elected engine leader");
    await view.reaches(result.revision);
  }

  /**
   * Writes all decisions that can be applied now. One that conflicts with a concurrent change is
   * skipped and left to the next plan. Several transactions are used only if they exceed the
   * store's request limits.
   */
  async carryOut(actions: readonly Action[], leadership: number): Promise<void> {
    const { view, store, intervalMs } = this.#options;
    // The loop's periodic pass retries, even without changes.
    if (performance.now() < this.#pausedUntil) return;
    const decided = decisions(actions, this.#options);
    const held = view.engine;
    if (decided.length === 0 || held?.createRevision !== leadership) return;
    let revision = held.modRevision;
    const before = this.#decisions;
    for (const part of transactions(decided, this.#requestBytes, txnOpsMax(store))) {
      const written = await this.#write(part, revision);
      if (written === undefined) return;
      revision = written;
    }
    // Each plan rewrites the engine's key, which triggers the next. A plan whose conditions always
    // fail would loop forever.
    this.#emptyPlans = this.#decisions > before ? 0 : this.#emptyPlans + 1;
    if (this.#emptyPlans >= EMPTY_PLANS_MAX) this.#pausedUntil = performance.now() + intervalMs;
    await view.reaches(revision);
  }

  /**
   * Returns the write's revision, or undefined if another engine leads or another plan was written
   * first.
   */
  async #write(decided: readonly Decision[], seen: number): Promise<number | undefined> {
    const { store, keys, window, log } = this.#options;
    const result = await store.txn({
      compare: [unchanged(keys.engine, seen)],
      success: [...nested(decided), touchOp(keys.engine)],
    });
    if (!result.succeeded) {
      log.info({ decisions: decided.length }, "plan discarded: another plan was written first");
      return undefined;
    }
    for (const [i, isWritten] of outcomes(decided.length, result).entries()) {
      const message = isWritten ? "decided" : "decision discarded: concurrent change";
      for (const action of decided[i]!.actions) log.info({ ...action }, message);
      if (!isWritten) continue;
      this.#decisions++;
      window?.add(decided[i]!.actions.at(-1)!);
    }
    return result.revision;
  }
}
