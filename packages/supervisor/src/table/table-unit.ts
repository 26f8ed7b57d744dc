import { strict as assert } from "node:assert";
import { randomUUID } from "node:crypto";
import type { ExecCommand, ServiceSection } from "@flotilla/units";
import type { ProcessExit, ResourceUsage, Sandbox } from "../runtime.js";
import { Activation } from "../service/activation.js";
import { CleanupPaths } from "../service/cleanup-paths.js";
import { Credentials } from "../service/credentials.js";
import { exitResult } from "../service/exit-status.js";
import type { ServiceEvent, ServiceSnapshot } from "../service/protocol.js";
import { StartLimit } from "../service/start-limit.js";
import { stateOf } from "../target-unit.js";
import type { ActiveState, MountSubState, ServiceResult, SwapSubState } from "../types.js";
import type { ManagedUnit, UnitContext, UnitDefinition, UnitState } from "../unit.js";
import type { KernelTable } from "./kernel-table.js";
import { forgetEntry, recordEntry } from "./stale-entries.js";

/** systemd's DefaultTimeoutStartSec=. */
const TIMEOUT_MS = 90_000;

type TableSubState = MountSubState | SwapSubState;

/** The sub-states of a unit type, by role. */
export interface TableStates<Sub extends TableSubState> {
  readonly active: Readonly<Record<Sub, ActiveState>>;
  /** The mount or swapon command is running. */
  readonly begins: Sub;
  /** The entry is in the kernel's table, and the command is still running. */
  readonly appears: Sub;
  readonly on: Sub;
  /** The umount or swapoff command is running. */
  readonly ends: Sub;
  /** The next state when a state's process times out. */
  readonly afterTimeout: Readonly<Partial<Record<Sub, Sub>>>;
  /** The next state when the unit is stopped while a process runs. */
  readonly whenStopped: Readonly<Partial<Record<Sub, Sub>>>;
}

/** The saved state that a successor needs to adopt the unit. */
interface SavedTableUnit {
  readonly content: string;
  readonly sub: TableSubState;
  readonly result: ServiceResult;
  readonly command: string;
  readonly number: number;
}

function withoutPrefixes(argv: readonly string[]): ExecCommand {
  return {
    path: argv[0] ?? "",
    argv,
    ignoreFailure: false,
    noEnvironmentExpansion: true,
    privileges: "default",
  };
}

/** True if the saved `state` shows that a unit was up when the earlier supervisor ended. */
export function wasUp(state: unknown): boolean {
  const { sub = "dead" } = (state ?? {}) as Partial<SavedTableUnit>;
  return sub !== "dead" && sub !== "failed";
}

/**
 * Base class of mount and swap units. They run util-linux programs like a service's commands, and
 * read the outcome from a kernel table. As in systemd, external changes count too.
 */
export abstract class TableUnit<Sub extends TableSubState, Command extends string>
  implements ManagedUnit
{
  readonly name: string;
  protected readonly context: UnitContext;
  protected definition: UnitDefinition;
  protected sub: Sub;
  protected reloadResult: ServiceResult = "success";
  readonly #states: TableStates<Sub>;
  #limit: StartLimit;
  #result: ServiceResult = "success";
  #stateChangedAt = 0;
  #activation: Activation | undefined;
  #command: Command | undefined;
  /** The command counter, which identifies an adopted process. */
  #number = 0;
  /** The PID of the running command. */
  #pid = 0;
  /** Serializes the operations on processes. */
  #work: Promise<void> = Promise.resolve();
  #cancelTimer: (() => void) | undefined;
  #unwatchTable: (() => void) | undefined;
  #isOver = false;

  constructor(definition: UnitDefinition, context: UnitContext, states: TableStates<Sub>) {
    this.name = definition.model.name.name;
    this.definition = definition;
    this.context = context;
    this.sub = "dead" as Sub;
    this.#states = states;
    this.#limit = limitOf(definition);
  }

  /** The section of its own settings. */
  protected abstract readonly section: "Mount" | "Swap";
  protected abstract readonly beginning: Command;
  protected abstract readonly ending: Command;
  protected abstract get table(): KernelTable;
  /** The unit's path in the kernel table. */
  protected abstract get place(): string;
  /** A program's path and its arguments. */
  protected abstract commandLine(command: Command): readonly string[];
  /** Runs before the start command. Throws if the start cannot proceed. */
  protected abstract prepare(): Promise<void>;

  get active(): ActiveState {
    return this.#states.active[this.sub];
  }

  get state(): UnitState {
    return { ...stateOf(this.sub, this.#stateChangedAt), result: this.#result };
  }

  start(accepted: () => void): void {
    accepted();
    if (!this.isDown) return;
    this.#result = "success";
    if (this.isThere) this.enterOn();
    else if (!this.#limit.admit(this.context.clock.steady())) {
      this.log("Start request repeated too quickly.");
      this.enterDead("start-limit-hit");
    } else this.run(this.beginning, this.#states.begins);
  }

  stop(accepted: () => void): void {
    accepted();
    const next = this.#states.whenStopped[this.sub];
    if (this.sub === this.#states.on) this.run(this.ending, this.#states.ends);
    else if (next !== undefined) this.#kill(next);
  }

  reload(accepted: () => void): void {
    accepted();
  }

  resetFailed(): void {
    this.#limit.reset();
    this.#result = "success";
    if (this.sub === "failed") this.#setState("dead" as Sub);
  }

  /** Applies from the next command, even one that undoes the old definition's work. */
  replace(definition: UnitDefinition): void {
    const before = this.definition.model.unit;
    const { startLimitBurst, startLimitIntervalMs } = definition.model.unit;
    this.definition = definition;
    const isSame =
      startLimitBurst === before.startLimitBurst &&
      startLimitIntervalMs === before.startLimitIntervalMs;
    if (!isSame) this.#limit = limitOf(definition);
  }

  adopt(given: unknown, sandbox: Sandbox | undefined): void {
    const saved = given as SavedTableUnit;
    const sub = saved.sub as Sub;
    this.sub = sub;
    this.#result = saved.result;
    this.#command = saved.command as Command;
    this.#number = saved.number;
    if (sandbox) {
      this.#activation = this.#newActivation(true);
      this.#activation.adopt(sandbox, undefined);
    }
    if (this.isDown) return;
    this.follow();
    if (sub !== this.#states.on && sandbox) {
      this.#arm();
      this.#spawn(this.#command);
      if (sub.includes("-sig")) this.#signal(sub);
      return;
    }
    // Report changes made in the meantime after all units have been adopted.
    queueMicrotask(() => {
      if (!this.#isOver && this.sub === sub) this.settle("success");
    });
  }

  async usage(): Promise<ResourceUsage | undefined> {
    return this.#activation?.usage();
  }

  async dispose(): Promise<void> {
    this.#retire();
    await this.#work;
    await this.#release();
  }

  async abandon(): Promise<void> {
    this.#retire();
    await this.#work;
    await this.#activation?.abandon();
  }

  protected get isDown(): boolean {
    return this.sub === "dead" || this.sub === "failed";
  }

  protected get isThere(): boolean {
    return this.table.has(this.place);
  }

  get #service(): ServiceSection {
    const { service } = this.definition.model;
    assert(service, "the definition tells how its processes are run");
    return service;
  }

  #retire(): void {
    this.#isOver = true;
    this.#cancelTimer?.();
    this.#unwatchTable?.();
  }

  // ── the kernel's table ────────────────────────────────────────────────────────────────────────

  protected follow(): void {
    this.#unwatchTable ??= this.table.add((has) => this.refresh(has(this.place)));
  }

  protected unfollow(): void {
    this.#unwatchTable?.();
    this.#unwatchTable = undefined;
  }

  protected refresh(isThere: boolean): void {
    const { begins, appears, on } = this.#states;
    if (this.sub === on && !isThere) this.enterDead("success");
    else if (this.sub === begins && isThere) this.#setState(appears);
    // Some programs add the entry, find that it does not work, and remove it.
    else if (this.sub === appears && !isThere) this.#setState(begins);
  }

  // ── processes ─────────────────────────────────────────────────────────────────────────────────

  protected run(command: Command, sub: Sub): void {
    this.#command = command;
    this.#number += 1;
    this.follow();
    this.#arm();
    this.#setState(sub);
    this.#spawn(command);
  }

  #spawn(name: Command): void {
    const command = withoutPrefixes(this.commandLine(name));
    const number = this.#number;
    this.#inTurn(async () => {
      try {
        if (name === this.beginning) await this.#prepare();
        this.#activation ??= await this.#activate();
        const request = { section: "ExecStart", command, number } as const;
        this.#pid = await this.#activation.spawn(request, SNAPSHOT);
      } catch (error) {
        this.log(`Failed to run ${command.path}: ${(error as Error).message}`);
        this.#onCommandExit("resources");
      }
    });
  }

  async #prepare(): Promise<void> {
    await this.prepare();
    const { directory } = this.context.triggering;
    // A full disk must not prevent the mount.
    await recordEntry(directory, this.name, this.place).catch((error: Error) =>
      this.log(error.message),
    );
  }

  async #activate(): Promise<Activation> {
    const activation = this.#newActivation(false);
    await activation.open(this.context.runtime);
    return activation;
  }

  #newActivation(isAdopted: boolean): Activation {
    const { settings } = this.definition;
    const { clock, environment, groups, log, triggering, slicesAround } = this.context;
    return new Activation({
      name: this.name,
      service: this.#service,
      settings,
      invocationId: randomUUID().replaceAll("-", ""),
      credentials: new Credentials(settings, isAdopted),
      cleanupPaths: new CleanupPaths(triggering.directory, this.name, (message) =>
        this.log(message),
      ),
      groups,
      clock,
      log,
      logLines: this.context.logLines,
      roomInLog: this.context.roomInLog,
      environment,
      cause: () => ({}),
      listeners: () => [],
      slices: slicesAround(this.definition),
      post: (event) => this.#take(event),
    });
  }

  /** Handles the command's exit, and ignores events from a file system's own daemon. */
  #take(event: ServiceEvent): void {
    if (event.type === "notify") for (const one of event.descriptors ?? []) one.close();
    if (event.type !== "exited") return;
    this.#inTurn(async () => {
      if (event.pid === this.#pid) this.#exited(event.exit);
    });
  }

  #exited(exit: ProcessExit): void {
    const result = exitResult(exit, "command", this.#service.successExitStatus);
    if (result !== "success") {
      const how = exit.type === "exited" ? `status ${exit.code}` : exit.signal;
      this.log(`${this.#command} exited with ${how}.`);
    }
    this.#onCommandExit(result);
  }

  /** Checks the kernel table after the command has finished. */
  #onCommandExit(result: ServiceResult): void {
    this.#pid = 0;
    const { isThere } = this;
    this.refresh(isThere);
    this.ended(result, isThere);
  }

  /** Sets the state from the kernel table after a command has finished. */
  protected ended(result: ServiceResult, isThere: boolean): void {
    if (this.sub === this.#states.begins) {
      if (result === "success") this.log("The command exited successfully but had no effect.");
      this.enterDead(result === "success" ? "protocol" : result);
    } else if (this.sub === this.#states.ends) this.settle(isThere ? result : "success");
    else this.settle(result);
  }

  #arm(): void {
    this.#cancelTimer?.();
    const given = this.definition.settings.typed<number>(this.section, ["TimeoutSec"]).at(-1);
    const ms = given ?? TIMEOUT_MS;
    if (!Number.isFinite(ms)) return;
    this.#cancelTimer = this.context.clock.setTimer(ms, () => this.#timedOut());
  }

  #timedOut(): void {
    const next = this.#states.afterTimeout[this.sub];
    if (this.active === "reloading") this.reloadResult = "timeout";
    else this.#record("timeout");
    if (next === undefined || (next.endsWith("kill") && !this.#service.sendSigkill)) {
      this.log("The process is still running. Ignoring.");
      this.#pid = 0;
      this.settle("success");
    } else {
      this.log("The command timed out. Terminating it.");
      this.#kill(next);
    }
  }

  #kill(sub: Sub): void {
    this.#arm();
    this.#setState(sub);
    this.#signal(sub);
  }

  #signal(sub: Sub): void {
    const { killMode, killSignal } = this.#service;
    const isHard = sub.endsWith("kill");
    const everyone = killMode === "control-group" || (killMode === "mixed" && isHard);
    if (killMode === "none") return;
    this.#inTurn(async () => {
      if (this.#pid === 0) return;
      const signals = isHard ? ["SIGKILL"] : [killSignal, "SIGCONT"];
      await this.#activation?.processes?.kill(everyone ? undefined : [this.#pid], signals);
    });
  }

  #inTurn(run: () => Promise<void>): void {
    this.#work = this.#work.then(async () => {
      if (this.#isOver) return;
      // A bug in this package must not crash the process or block the unit's queue.
      await run().catch((error: Error) => this.log(`Internal error: ${error.stack}`));
    });
  }

  // ── states ────────────────────────────────────────────────────────────────────────────────────

  /** Records a result. The first failure wins. */
  #record(result: ServiceResult): void {
    if (this.#result === "success") this.#result = result;
  }

  protected settle(result: ServiceResult): void {
    if (!this.isThere) {
      this.enterDead(result);
      return;
    }
    this.#cancelTimer?.();
    this.#record(result);
    if (this.sub !== this.#states.on) this.#setState(this.#states.on);
  }

  /** Becomes active because the entry exists, without running a command. */
  protected enterOn(): void {
    this.#result = "success";
    this.follow();
    this.#setState(this.#states.on);
  }

  protected enterDead(result: ServiceResult): void {
    this.#cancelTimer?.();
    this.unfollow();
    this.#record(result);
    this.#inTurn(() => this.#release());
    this.#setState((this.#result === "success" ? "dead" : "failed") as Sub);
  }

  async #release(): Promise<void> {
    const activation = this.#activation;
    this.#activation = undefined;
    await activation?.release(false);
    if (this.isDown) await forgetEntry(this.context.triggering.directory, this.name);
  }

  #setState(sub: Sub): void {
    const before = this.active;
    this.sub = sub;
    this.#stateChangedAt = this.context.clock.now();
    const { content } = this.definition;
    const saved: SavedTableUnit = {
      content,
      sub,
      result: this.#result,
      command: this.#command ?? this.beginning,
      number: this.#number,
    };
    this.context.onSavedState(saved);
    this.context.onChange({
      name: this.name,
      before,
      after: this.active,
      sub,
      result: this.#result,
      willRestart: false,
      reloadResult: this.reloadResult,
      startLimitHit: this.#result === "start-limit-hit",
    });
  }

  protected log(message: string): void {
    const { pid } = process;
    this.context.log({ source: "supervisor", identifier: "supervisor", pid, message });
  }
}

/** A placeholder: these commands get no service state. */
const SNAPSHOT: ServiceSnapshot = {
  ...stateOf("dead", 0),
  active: "activating",
  sub: "start",
  controlPid: 0,
  statusErrno: 0,
  reloadResult: "success",
  startLimitHit: false,
};

function limitOf({ model: { unit } }: UnitDefinition): StartLimit {
  return new StartLimit(unit.startLimitIntervalMs, unit.startLimitBurst);
}
