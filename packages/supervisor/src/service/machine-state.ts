import { strict as assert } from "node:assert";
import type { ExecCommand } from "@flotilla/units";
import type { Moment } from "../clock.js";
import type { ProcessExit } from "../runtime.js";
import type { ServiceResult, ServiceSubState } from "../types.js";
import { type CommandQueue, imageOf, type QueueImage } from "./command-queue.js";
import { type CleanMode, exitResult } from "./exit-status.js";
import type { NotifyState } from "./notify.js";
import {
  activeState,
  type ExecSection,
  type ProcessRole,
  type ServiceAction,
  type ServiceSnapshot,
  type TimerName,
} from "./protocol.js";
import type { ServiceSettings } from "./service-settings.js";
import type { StartLimit, StartLimitImage } from "./start-limit.js";

/** A process that was asked for. */
interface PendingSpawn {
  readonly role: ProcessRole;
  /** The state to take once it runs; absent for a command that only follows another. */
  readonly enter?: ServiceSubState;
}

/** All that a machine remembers, as plain data: another machine goes on from it. */
export interface MachineImage {
  readonly fields: Readonly<Record<string, unknown>>;
  readonly main?: QueueImage;
  readonly control?: QueueImage;
  readonly pending?: PendingSpawn;
  readonly limit: StartLimitImage;
}

/** What is kept as it is; limits are times of the clock that nobody sets, absent while there are none. */
const KEPT = [
  "sub",
  "stateChangedAt",
  "stateSince",
  "upSince",
  "result",
  "reloadResult",
  "exit",
  "statusText",
  "statusErrno",
  "notifyState",
  "restarts",
  "forgetRestarts",
  "restartDue",
  "stopAsked",
  "restartAsked",
  "willRestart",
  "startLimitHit",
  "mainPid",
  "mainKnown",
  "controlPid",
  "populated",
  "oomKilled",
  "executed",
  "busNameOwned",
  "deadline",
  "watchdogMs",
  "watchdogAt",
  "spawns",
] as const;

/** What a service machine remembers, and its means: states, timers, the queue of commands. */
export abstract class MachineState {
  protected service: ServiceSettings;
  protected limit: StartLimit;
  /** From 0 up to 1. */
  protected readonly random: () => number;
  protected actions: ServiceAction[] = [];
  protected now: Moment = { wall: 0, steady: 0 };

  protected sub: ServiceSubState = "dead";
  protected stateChangedAt = 0;
  /** The same by the clock that nobody sets. */
  protected stateSince = 0;
  /** When it last became active. */
  protected upSince = 0;
  protected result: ServiceResult = "success";
  protected reloadResult: ServiceResult = "success";
  protected exit: ProcessExit | undefined;
  protected statusText = "";
  protected statusErrno = 0;
  /** What the service last said of itself, which may have to wait until a command is over. */
  protected notifyState: NotifyState | undefined;
  protected restarts = 0;
  protected forgetRestarts = false;
  /** RestartSec= is over, so that the stop that comes next is the first half of the restart. */
  protected restartDue = false;
  protected stopAsked = false;
  /** A stop job waits for its turn: what ends before that stays down. */
  protected stopPending = false;
  /** The stop is the first half of a restart that was asked for. */
  protected restartAsked = false;
  protected willRestart = false;
  protected startLimitHit = false;

  protected mainPid = 0;
  /** A main process was known at some time of this activation. */
  protected mainKnown = false;
  protected main: CommandQueue | undefined;
  protected controlPid = 0;
  protected control: CommandQueue | undefined;
  protected populated = false;
  /** The OOM killer struck in this activation, which counts once. */
  protected oomKilled = false;
  protected pending: PendingSpawn | undefined;
  protected executed = false;
  protected busNameOwned = false;
  /** When the present state's time is up. */
  protected deadline: number | undefined;
  protected watchdogMs = 0;
  protected watchdogAt: number | undefined;
  /** Processes asked for in this activation: each has its number. */
  protected spawns = 0;

  constructor(service: ServiceSettings, limit: StartLimit, random: () => number) {
    this.service = service;
    this.limit = limit;
    this.random = random;
  }

  /** True when nothing runs: `dead`, `failed` or `auto-restart`. */
  get idle(): boolean {
    return this.sub === "dead" || this.sub === "failed" || this.sub === "auto-restart";
  }

  snapshot(): ServiceSnapshot {
    return {
      active: activeState(this.sub),
      sub: this.sub,
      result: this.result,
      mainPid: this.mainPid,
      controlPid: this.controlPid,
      statusText: this.statusText,
      statusErrno: this.statusErrno,
      exit: this.exit,
      restarts: this.restarts,
      stateChangedAt: this.stateChangedAt,
      willRestart: this.willRestart,
      reloadResult: this.reloadResult,
      startLimitHit: this.startLimitHit,
    };
  }

  image(): MachineImage {
    const fields = Object.fromEntries(KEPT.map((name) => [name, this[name]]));
    return {
      fields,
      ...(this.main && { main: imageOf(this.main) }),
      ...(this.control && { control: imageOf(this.control) }),
      ...(this.pending && { pending: this.pending }),
      limit: this.limit.image(),
    };
  }

  /** Becomes what another machine of the same definition was; `handle` it a `resume` then. */
  restore(
    { fields, main, control, pending, limit }: MachineImage,
    service: ServiceSettings = this.service,
  ): void {
    this.service = service;
    Object.assign(this, Object.fromEntries(KEPT.map((name) => [name, fields[name]])));
    this.main = main && this.#queueOf(main);
    this.control = control && this.#queueOf(control);
    this.pending = pending;
    this.limit.restore(limit);
  }

  #queueOf({ section, index, length }: QueueImage): CommandQueue {
    return { section, index, commands: this.commands(section).slice(0, length) };
  }

  /** Runs the commands of a section one by one, in `state`; `none` when it has none. */
  protected runSection(
    section: Exclude<ExecSection, "ExecStart">,
    state: ServiceSubState,
    none: () => void,
  ): void {
    const commands = this.commands(section);
    if (commands.length === 0) {
      none();
      return;
    }
    this.control = { section, commands, index: 0 };
    this.spawn("control", state);
  }

  protected commands(section: ExecSection): readonly ExecCommand[] {
    const service = this.service;
    switch (section) {
      case "ExecCondition":
        return service.execCondition;
      case "ExecStartPre":
        return service.execStartPre;
      case "ExecStart":
        return service.execStart;
      case "ExecStartPost":
        return service.execStartPost;
      case "ExecReload":
        return service.execReload;
      case "ExecStop":
        return service.execStop;
      case "ExecStopPost":
        return service.execStopPost;
    }
  }

  /** Asks for the present command of a queue; `enter` for the first of a section. */
  protected spawn(role: ProcessRole, enter?: PendingSpawn["enter"]): void {
    assert(!this.pending, "one spawn at a time");
    this.pending = { role, ...(enter && { enter }) };
    this.spawns += 1;
    this.askForPending();
  }

  protected askForPending(): void {
    const role = this.pending?.role;
    const queue = role === "main" ? this.main : this.control;
    const command = queue?.commands[queue.index];
    assert(role && queue && command, "a command to run");
    this.push({ type: "spawn", role, section: queue.section, command, number: this.spawns });
  }

  protected spawned(pid: number): void {
    const pending = this.pending;
    assert(pending, "an answer to a spawn");
    this.pending = undefined;
    this.populated = true;
    if (pending.role === "main") this.mainSpawned(pid, pending.enter !== undefined);
    else {
      this.controlPid = pid;
      this.armCommand(pending.enter ?? this.sub);
      if (pending.enter) this.setState(pending.enter);
    }
  }

  /** The main process runs: the first, or one that follows another. */
  protected abstract mainSpawned(pid: number, first: boolean): void;

  protected spawnFailed(message: string): void {
    const pending = this.pending;
    assert(pending, "an answer to a spawn");
    const queue = pending.role === "main" ? this.main : this.control;
    assert(queue, "a queue that is run");
    this.pending = undefined;
    this.log(message);
    if (pending.role === "main") this.main = undefined;
    else this.control = undefined;
    this.notRunnable(queue.section);
  }

  /** A command of the section could not be run at all. */
  protected abstract notRunnable(section: ExecSection): void;

  protected judge(exit: ProcessExit, mode: CleanMode): ServiceResult {
    return exitResult(exit, mode, this.service.successExitStatus);
  }

  /** The first thing that went wrong is the result. */
  protected fail(result: ServiceResult): void {
    if (this.result === "success") this.result = result;
  }

  protected setState(sub: ServiceSubState): void {
    if (isUp(sub) && !isUp(this.sub)) this.upSince = this.now.steady;
    this.sub = sub;
    this.stateChangedAt = this.now.wall;
    this.stateSince = this.now.steady;
    this.changed(true);
  }

  protected changed(stateChanged: boolean): void {
    this.push({ type: "changed", snapshot: this.snapshot(), stateChanged });
  }

  protected push(action: ServiceAction): void {
    this.actions.push(action);
  }

  protected log(message: string): void {
    this.push({ type: "log", message });
  }

  /** Tells of something that should not be; 4 is syslog's number for a warning. */
  protected warn(message: string): void {
    this.push({ type: "log", message, priority: 4 });
  }

  protected timer(timer: TimerName, ms: number | undefined): void {
    this.push({ type: "timer", timer, ms });
    const due = ms === undefined ? undefined : this.now.steady + ms;
    if (timer === "state") this.deadline = due;
    else this.watchdogAt = due;
  }

  /** Limits the present state; Infinity (and 0, as systemd reads it) is no limit. */
  protected arm(ms: number): void {
    this.timer("state", ms > 0 && Number.isFinite(ms) ? ms : undefined);
  }

  /** Each command of a section has the whole time for itself. */
  protected armCommand(state: ServiceSubState): void {
    this.arm(this.commandTimeout(state));
  }

  protected commandTimeout(state: ServiceSubState): number {
    const { timeoutStartMs, timeoutStopMs } = this.service;
    return state === "stop" || state === "stop-post" ? timeoutStopMs : timeoutStartMs;
  }

  /** EXTEND_TIMEOUT_USEC=: prolongs the limits that there are, never shortens one. */
  protected extend(ms: number): void {
    const due = this.now.steady + ms;
    if (this.deadline !== undefined && due > this.deadline) this.timer("state", ms);
    if (this.watchdogAt !== undefined && due > this.watchdogAt) this.timer("watchdog", ms);
  }

  protected watchdog(): void {
    const on = this.watchdogMs > 0 && Number.isFinite(this.watchdogMs);
    this.timer("watchdog", on ? this.watchdogMs : undefined);
  }
}

function isUp(sub: ServiceSubState): boolean {
  return ["active", "reloading"].includes(activeState(sub));
}
