import { strict as assert } from "node:assert";
import type { AutomountSection } from "@flotilla/units";
import { makeDirectory } from "../make-directory.js";
import { assertRealPath } from "../mount/real-path.js";
import type { Automount, AutomountRequest } from "../runtime.js";
import { forgetEntry, recordEntry } from "../table/stale-entries.js";
import { TriggeringUnit } from "../triggering-unit.js";
import type { ActiveState, ServiceResult } from "../types.js";

/** As in systemd, idleness is checked three times per TimeoutIdleSec=, but at most this often. */
const POLL_MS_MIN = 1_000;

/**
 * An automount unit (systemd.automount(5)). Access to its path blocks until its mount has started.
 * It is `waiting` while nothing is mounted, and `running` otherwise.
 */
export class AutomountUnit extends TriggeringUnit {
  protected override readonly limitResult = "mount-start-limit-hit";
  #automount: Automount | undefined;
  /** Kernel requests that have not been answered yet. */
  #requests: readonly AutomountRequest[] = [];
  /** Setup is in progress. systemd does it synchronously and has no state for it. */
  #isOpening = false;
  #isClosing = false;
  /** The unit has been handed over to another supervisor. */
  #isHandedOver = false;
  /** Incremented on each open and close, to detect stale results. */
  #turn = 0;
  #work: Promise<void> = Promise.resolve();
  #cancelExpiryTimer: (() => void) | undefined;

  override get active(): ActiveState {
    if (this.#isClosing) return "deactivating";
    return this.#isOpening ? "activating" : super.active;
  }

  get triggers(): string {
    return this.name.replace(/automount$/, "mount");
  }

  get refusal(): string | undefined {
    const { runtime, tables, triggering } = this.context;
    const { where } = this.#section;
    if (!runtime.automount) return "The kernel does not support automounts (autofs).";
    if (!triggering.isLoaded(this.triggers)) return `${this.triggers} is not loaded.`;
    return tables.mounts.has(where) ? `${where} is already a mount point.` : undefined;
  }

  get #section(): AutomountSection {
    const { automount } = this.definition.model;
    assert(automount, "an automount unit has what its name says");
    return automount;
  }

  adopt(given: unknown): void {
    const { sub } = given as { readonly sub: "dead" | "waiting" | "running" | "failed" };
    this.sub = sub;
    if (sub === "waiting" || sub === "running") void this.#resume();
  }

  protected enterActive(): void {
    this.#isOpening = true;
    void this.#open(true).then((isOpen) => {
      if (!isOpen) return;
      this.#isOpening = false;
      this.setState("waiting");
      this.#handleRequests();
    });
  }

  override stop(accepted: () => void): void {
    accepted();
    if (this.#isClosing) return;
    this.retire();
    this.#isOpening = false;
    this.#isClosing = true;
    void this.#close().then(() => {
      this.#isClosing = false;
      this.setState("dead");
    });
  }

  override async dispose(): Promise<void> {
    await super.dispose();
    await this.#close();
  }

  override async abandon(): Promise<void> {
    this.#isHandedOver = true;
    await super.abandon();
  }

  protected override fail(result: ServiceResult, message: string): void {
    this.#isOpening = false;
    super.fail(result, message);
    void this.#close();
  }

  protected retire(): void {
    this.#cancelExpiryTimer?.();
  }

  /** Answers pending requests once the mount unit is stable, whatever started or stopped it. */
  override checkTriggered(): void {
    const { triggering } = this.context;
    const state = triggering.activeOf(this.triggers);
    const isUnderWay = state === "activating" || state === "deactivating";
    if (this.active !== "active" || isUnderWay || triggering.hasJob(this.triggers)) return;
    const isThere = state === "active" || state === "reloading";
    for (const request of this.#requests)
      this.#settle(request, isThere === (request.wants === "mount"));
    this.#requests = [];
    const sub = isThere ? "running" : "waiting";
    if (this.sub !== sub) this.setState(sub);
    this.#cancelExpiryTimer?.();
    if (isThere) this.#awaitIdleness();
  }

  protected onTriggeredDown(): void {}

  // ── Kernel requests ────────────────────────────────────────────────────────────────────────────

  #wanted(request: AutomountRequest): void {
    if (this.#isHandedOver || this.#isClosing) return;
    this.#requests = [...this.#requests, request];
    if (this.active === "active" && this.#automount) this.#handleRequest(request);
  }

  /** Handles the requests that arrived before the unit became active. */
  #handleRequests(): void {
    for (const request of this.#requests) this.#handleRequest(request);
    this.checkTriggered();
  }

  #handleRequest(request: AutomountRequest): void {
    const { triggering, willStop } = this.context;
    const ended = (): void => this.checkTriggered();
    if (request.wants === "unmount") {
      if (!triggering.stop(this.triggers, this.name, ended)) ended();
      return;
    }
    this.log(`Process ${request.pid} requested a mount of ${this.#section.where}.`);
    // The blocked process may belong to a unit that must stop before this one.
    if (willStop()) this.#settle(request, false);
    else this.trigger();
  }

  #settle(request: AutomountRequest, isTrue: boolean): void {
    request.settle(isTrue).catch((error: Error) => this.log(error.message));
  }

  #awaitIdleness(): void {
    const idleMs = this.#idleMs;
    if (idleMs === undefined) return;
    const ms = Math.max(idleMs / 3, POLL_MS_MIN);
    this.#cancelExpiryTimer = this.context.clock.setTimer(ms, () => {
      this.#automount?.expire().catch((error: Error) => this.log(error.message));
      this.#awaitIdleness();
    });
  }

  get #idleMs(): number | undefined {
    const { timeoutIdleMs } = this.#section;
    return timeoutIdleMs > 0 && Number.isFinite(timeoutIdleMs) ? timeoutIdleMs : undefined;
  }

  // ── Opening and closing the automount point ────────────────────────────────────────────────────

  /** Reopens the automount point after adoption, or after the runtime lost it. */
  async #resume(): Promise<void> {
    if (await this.#open(false)) this.#handleRequests();
  }

  /** Resolves to false if opening failed or the unit was stopped meanwhile. */
  async #open(isNew: boolean): Promise<boolean> {
    const turn = ++this.#turn;
    const { where, directoryMode, extraOptions } = this.#section;
    const { runtime, tables, triggering } = this.context;
    try {
      await this.#inTurn(async () => {
        if (!runtime.automount) throw new Error("the kernel does not support autofs");
        if (isNew) {
          await makeDirectory(where, directoryMode);
          // An automount left by a killed runtime would block this process.
          if (!tables.automounts.has(where)) await assertRealPath(where);
          await recordEntry(triggering.directory, this.name, where);
        }
        const idleMs = this.#idleMs;
        const spec = {
          id: this.name,
          path: where,
          ...(extraOptions !== undefined && { options: extraOptions }),
          ...(idleMs !== undefined && { idleMs }),
        };
        this.#automount = await runtime.automount(spec, {
          wanted: (request) => this.#wanted(request),
          unmounted: () => this.#unmounted(),
          lost: () => this.#lost(),
        });
      });
    } catch (error) {
      if (turn === this.#turn)
        this.fail("resources", `Failed to set up the automount point: ${error}`);
    }
    return turn === this.#turn;
  }

  #unmounted(): void {
    if (!this.#isHandedOver && this.active === "active")
      this.fail("unmounted", "Automount point was unmounted by another process.");
  }

  #lost(): void {
    this.#automount = undefined;
    this.#requests = [];
    if (this.#isHandedOver || this.active !== "active") return;
    this.log("The runtime lost the automount point; recreating it.");
    void this.#resume();
  }

  async #close(): Promise<void> {
    this.#turn += 1;
    await this.#inTurn(async () => {
      const automount = this.#automount;
      this.#automount = undefined;
      this.#requests = [];
      await automount?.close();
      await forgetEntry(this.context.triggering.directory, this.name);
    }).catch((error: Error) => this.log(error.message));
    // Closing the automount also removed its mount.
    this.context.tables.mounts.refresh();
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const turn = this.#work.then(run);
    this.#work = turn.catch(() => {});
    return turn;
  }
}
