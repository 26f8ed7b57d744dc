import { strict as assert } from "node:assert";
import type { AutomountSection } from "@flotilla/units";
import { makeDirectory } from "../make-directory.js";
import { assertRealPath } from "../mount/real-path.js";
import type { Automount, AutomountWish } from "../runtime.js";
import { forgetEntry, noteEntry } from "../table/left-entries.js";
import { TriggeringUnit } from "../triggering-unit.js";
import type { ActiveState, ServiceResult } from "../types.js";

/** As in systemd, it is looked three times in TimeoutIdleSec= whether the file system is idle, but no more often. */
const LOOK_MS_MIN = 1_000;

/**
 * An automount (systemd.automount(5)): whoever looks at its place waits there until its mount has been started. It is
 * `waiting` while nothing is mounted, and `running` from then on.
 */
export class AutomountUnit extends TriggeringUnit {
  protected override readonly limitResult = "mount-start-limit-hit";
  #automount: Automount | undefined;
  /** What the kernel has somebody wait for. */
  #wishes: readonly AutomountWish[] = [];
  /** What systemd does at once, and has no state for. */
  #isOpening = false;
  #isClosing = false;
  /** Another supervisor goes on with it. */
  #isLeft = false;
  /** Grows with each beginning and end, to tell what comes late. */
  #turn = 0;
  #work: Promise<void> = Promise.resolve();
  #cancelLook: (() => void) | undefined;

  override get active(): ActiveState {
    if (this.#isClosing) return "deactivating";
    return this.#isOpening ? "activating" : super.active;
  }

  get triggers(): string {
    return this.name.replace(/automount$/, "mount");
  }

  get refusal(): string | undefined {
    const { runtime, tables, triggering } = this.surroundings;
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
      this.#pursueAll();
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
    this.#isLeft = true;
    await super.abandon();
  }

  protected override fail(result: ServiceResult, message: string): void {
    this.#isOpening = false;
    super.fail(result, message);
    void this.#close();
  }

  protected retire(): void {
    this.#cancelLook?.();
  }

  /** The mount may be up or down by anybody's doing. While it is on its way, everybody waits. */
  override lookAtTriggered(): void {
    const { triggering } = this.surroundings;
    const state = triggering.activeOf(this.triggers);
    const isUnderWay = state === "activating" || state === "deactivating";
    if (this.active !== "active" || isUnderWay || triggering.hasJob(this.triggers)) return;
    const isThere = state === "active" || state === "reloading";
    for (const wish of this.#wishes) this.#settle(wish, isThere === (wish.wants === "mount"));
    this.#wishes = [];
    const sub = isThere ? "running" : "waiting";
    if (this.sub !== sub) this.setState(sub);
    this.#cancelLook?.();
    if (isThere) this.#awaitIdleness();
  }

  protected rested(): void {}

  // ── what the kernel wants ─────────────────────────────────────────────────────────────────────

  #wanted(wish: AutomountWish): void {
    if (this.#isLeft || this.#isClosing) return;
    this.#wishes = [...this.#wishes, wish];
    if (this.active === "active" && this.#automount) this.#pursue(wish);
  }

  /** What was wanted before it was known that the place waits. */
  #pursueAll(): void {
    for (const wish of this.#wishes) this.#pursue(wish);
    this.lookAtTriggered();
  }

  #pursue(wish: AutomountWish): void {
    const { triggering, willStop } = this.surroundings;
    const ended = (): void => this.lookAtTriggered();
    if (wish.wants === "unmount") {
      if (!triggering.stop(this.triggers, this.name, ended)) ended();
      return;
    }
    this.log(`Process ${wish.pid} requested a mount of ${this.#section.where}.`);
    // Who waits there may be what has to stop before this unit.
    if (willStop()) this.#settle(wish, false);
    else this.trigger();
  }

  #settle(wish: AutomountWish, isTrue: boolean): void {
    wish.settle(isTrue).catch((error: Error) => this.log(error.message));
  }

  #awaitIdleness(): void {
    const idleMs = this.#idleMs;
    if (idleMs === undefined) return;
    const ms = Math.max(idleMs / 3, LOOK_MS_MIN);
    this.#cancelLook = this.surroundings.clock.setTimer(ms, () => {
      this.#automount?.expire().catch((error: Error) => this.log(error.message));
      this.#awaitIdleness();
    });
  }

  get #idleMs(): number | undefined {
    const { timeoutIdleMs } = this.#section;
    return timeoutIdleMs > 0 && Number.isFinite(timeoutIdleMs) ? timeoutIdleMs : undefined;
  }

  // ── the kernel's automount ────────────────────────────────────────────────────────────────────

  /** Has an automount that is active without one, or whose runtime has to find it again. */
  async #resume(): Promise<void> {
    if (await this.#open(false)) this.#pursueAll();
  }

  /** False where it has failed, or was stopped meanwhile. */
  async #open(isNew: boolean): Promise<boolean> {
    const turn = ++this.#turn;
    const { where, directoryMode, extraOptions } = this.#section;
    const { runtime, tables, triggering } = this.surroundings;
    try {
      await this.#inTurn(async () => {
        if (!runtime.automount) throw new Error("the kernel does not support autofs");
        if (isNew) {
          await makeDirectory(where, directoryMode);
          // One that a killed runtime has left would have this process wait.
          if (!tables.automounts.has(where)) await assertRealPath(where);
          await noteEntry(triggering.directory, this.name, where);
        }
        const idleMs = this.#idleMs;
        const spec = {
          ...{ id: this.name, path: where },
          ...(extraOptions !== undefined && { options: extraOptions }),
          ...(idleMs !== undefined && { idleMs }),
        };
        this.#automount = await runtime.automount(spec, {
          wanted: (wish) => this.#wanted(wish),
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
    if (!this.#isLeft && this.active === "active")
      this.fail("unmounted", "Automount point was unmounted by another process.");
  }

  #lost(): void {
    this.#automount = undefined;
    this.#wishes = [];
    if (this.#isLeft || this.active !== "active") return;
    this.log("The runtime lost the automount point; recreating it.");
    void this.#resume();
  }

  async #close(): Promise<void> {
    this.#turn += 1;
    await this.#inTurn(async () => {
      const automount = this.#automount;
      this.#automount = undefined;
      this.#wishes = [];
      await automount?.close();
      await forgetEntry(this.surroundings.triggering.directory, this.name);
    }).catch((error: Error) => this.log(error.message));
    // Its mount has gone with it.
    this.surroundings.tables.mounts.look();
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const turn = this.#work.then(run);
    this.#work = turn.catch(() => {});
    return turn;
  }
}
