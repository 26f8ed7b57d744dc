import type { ServiceResult, ServiceSubState } from "../types.js";
import { MachineState } from "./machine-state.js";
import { shouldRestart } from "./restart.js";
import type { TimeoutMode } from "./service-settings.js";

/** States in which the service's processes have been sent a signal and their end is awaited. */
const KILL_STATES = [
  "stop-watchdog",
  "stop-sigterm",
  "stop-sigkill",
  "final-watchdog",
  "final-sigterm",
  "final-sigkill",
] as const;

type KillState = (typeof KILL_STATES)[number];

export function isKillState(sub: ServiceSubState): sub is KillState {
  return KILL_STATES.some((state) => state === sub);
}

/** Stop transitions: ExecStop=, signals, ExecStopPost=, and the restart decision. */
export abstract class StoppingMachine extends MachineState {
  protected stop(restarts: boolean): void {
    this.stopAsked = true;
    this.restartAsked = restarts;
    switch (this.sub) {
      case "auto-restart":
        this.timer("state", undefined);
        this.forgetRestarts = !this.restartDue;
        this.restartDue = false;
        this.setState("dead");
        break;
      case "preparing":
        this.statusText = "";
        this.enterDead("success", false);
        break;
      case "condition":
      case "start-pre":
      case "start":
      case "start-post":
      case "reload":
        this.enterKill("stop-sigterm", "success");
        break;
      case "running":
      case "exited":
        this.enterStop("success");
        break;
      default:
        break;
    }
  }

  protected enterStop(result: ServiceResult): void {
    this.fail(result);
    this.timer("watchdog", undefined);
    const next = (): void => this.enterKill("stop-sigterm", "success");
    if (this.service.stopNeedsMain && this.mainPid === 0) next();
    else this.runSection("ExecStop", "stop", next);
  }

  /** Sends the signal of `state` and waits in it, or moves on if there is no process to signal. */
  protected enterKill(state: KillState, result: ServiceResult): void {
    this.fail(result);
    this.timer("watchdog", undefined);
    this.dropNextCommands();
    if (this.kill(state)) {
      this.arm(this.killTimeout(state));
      this.setState(state);
    } else if (state === "final-sigkill") {
      this.enterDead("success", true);
    } else if (state === "final-sigterm" || state === "final-watchdog") {
      if (this.service.sendSigkill) this.enterKill("final-sigkill", "success");
      else this.enterDead("success", true);
    } else if (state === "stop-sigkill" || !this.service.sendSigkill) {
      this.enterStopPost("success");
    } else {
      this.enterKill("stop-sigkill", "success");
    }
  }

  protected killTimeout(state: KillState): number {
    const { timeoutStopMs, timeoutAbortMs = timeoutStopMs } = this.service;
    return state.endsWith("-watchdog") ? timeoutAbortMs : timeoutStopMs;
  }

  /** Kills the processes after a timeout, according to `mode`. `last` selects the final states. */
  protected giveUp(mode: TimeoutMode = "terminate", last = false): void {
    if (mode === "terminate") this.enterKill(last ? "final-sigterm" : "stop-sigterm", "timeout");
    else if (mode === "abort") this.enterKill(last ? "final-watchdog" : "stop-watchdog", "timeout");
    else if (this.service.sendSigkill) {
      this.enterKill(last ? "final-sigkill" : "stop-sigkill", "timeout");
    } else if (last) this.enterDead("timeout", false);
    else this.enterStopPost("timeout");
  }

  /** Applies OOMPolicy= after the kernel has killed one of the service's processes. */
  protected outOfMemory(isNew: boolean): void {
    const policy = this.service.oomPolicy ?? "stop";
    const continues = policy === "continue" || policy === "main";
    if (this.idle || (this.oomKilled && !(continues && isNew))) return;
    this.oomKilled = true;
    this.log("A process of this unit has been killed by the OOM killer.");
    // A container may survive the kill, and no later change of state would announce it.
    if (policy === "main") this.changed(true);
    if (continues) return;
    switch (this.sub) {
      case "condition":
      case "start-pre":
      case "start":
      case "start-post":
      case "stop":
        this.enterKill(policy === "kill" ? "stop-sigkill" : "stop-sigterm", "oom-kill");
        break;
      case "running":
      case "exited":
        if (policy === "kill") this.enterKill("stop-sigkill", "oom-kill");
        else this.enterStop("oom-kill");
        break;
      case "stop-watchdog":
      case "stop-sigterm":
        this.enterKill("stop-sigkill", "oom-kill");
        break;
      case "stop-post":
      case "final-sigterm":
        this.enterKill("final-sigkill", "oom-kill");
        break;
      case "stop-sigkill":
      case "final-sigkill":
        this.fail("oom-kill");
        break;
      default:
        break;
    }
  }

  /** False when no process is left that this KillMode= may signal. */
  protected kill(state: KillState): boolean {
    const hard = state === "stop-sigkill" || state === "final-sigkill";
    const mode = this.service.killMode;
    if (mode === "none") return false;
    const own = [this.mainPid, this.controlPid].filter((pid) => pid > 0);
    const everyone = mode === "control-group" || (mode === "mixed" && hard);
    if (own.length === 0 && !(everyone && this.populated)) return false;
    this.push({
      type: "kill",
      pids: everyone ? undefined : own,
      signals: this.killSignals(state, hard),
    });
    return true;
  }

  protected killSignals(state: KillState, hard: boolean): readonly string[] {
    if (hard) return [this.service.finalKillSignal];
    const { watchdogSignal, killSignal, restartKillSignal = killSignal } = this.service;
    const ends = state === "stop-sigterm" && this.restartAsked ? restartKillSignal : killSignal;
    const first = state.endsWith("-watchdog") ? watchdogSignal : ends;
    const signals = [first];
    if (this.service.sendSighup && first !== "SIGHUP") signals.push("SIGHUP");
    // A stopped process would not handle SIGTERM before the SIGKILL.
    if (first !== "SIGKILL" && first !== "SIGCONT") signals.push("SIGCONT");
    return signals;
  }

  protected enterStopPost(result: ServiceResult): void {
    this.fail(result);
    this.runSection("ExecStopPost", "stop-post", () => this.enterKill("final-sigterm", "success"));
  }

  protected enterDead(result: ServiceResult, mayRestart: boolean): void {
    this.fail(result);
    this.timer("state", undefined);
    this.timer("watchdog", undefined);
    this.mainPid = 0;
    this.controlPid = 0;
    this.main = undefined;
    this.control = undefined;
    this.populated = false;
    this.willRestart =
      mayRestart &&
      shouldRestart(this.service, {
        result: this.result,
        exit: this.exit,
        stopped: this.stopAsked || this.stopPending,
      });
    this.push({ type: "release", restarts: this.willRestart });
    const clean = this.result === "success" || this.result === "exec-condition";
    if (this.result === "exec-condition") this.log("Skipped: ExecCondition= was not met.");
    else if (!clean) this.warn(`Failed with result '${this.result}'.`);
    this.setState(clean ? "dead" : "failed");
    if (!this.willRestart) {
      this.forgetRestarts = true;
      return;
    }
    this.willRestart = false;
    this.timer("state", this.restartDelayMs);
    this.setState("auto-restart");
  }

  /** Drops the queued commands. The running one stays, because its prefixes still apply. */
  protected dropNextCommands(): void {
    const { control } = this;
    if (control)
      this.control = { ...control, commands: control.commands.slice(0, control.index + 1) };
  }
}
