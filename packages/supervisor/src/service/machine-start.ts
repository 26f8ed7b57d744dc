import type { ServiceResult } from "../types.js";
import { type CommandQueue, continueWith } from "./command-queue.js";
import { isKillState, StoppingMachine } from "./machine-stop.js";
import type { ExecSection } from "./protocol.js";
import type { ServiceSettings } from "./service-settings.js";
import type { StartLimit } from "./start-limit.js";

/** Start transitions (conditions, ExecStartPre=, main process, ExecStartPost=) and reloading. */
export abstract class StartingMachine extends StoppingMachine {
  protected start(): void {
    if (!this.idle) return;
    // Before the reset: as in systemd, an earlier failure stays the result.
    this.startLimitHit = !this.limit.admit(this.now.steady);
    if (this.startLimitHit) {
      this.warn("Start request repeated too quickly.");
      this.enterDead("start-limit-hit", false);
      return;
    }
    // As in systemd, wait out RestartSec=. The restart job that follows replaces this start.
    if (this.sub === "auto-restart") return;
    this.result = "success";
    this.reloadResult = "success";
    this.exit = undefined;
    this.statusText = "";
    this.statusErrno = 0;
    this.hookFailure = undefined;
    this.notifyState = undefined;
    this.stopAsked = false;
    this.restartAsked = false;
    this.willRestart = false;
    this.restartDue = false;
    this.mainKnown = false;
    this.busNameOwned = false;
    this.populated = false;
    this.oomKilled = false;
    this.spawns = 0;
    this.watchdogMs = this.service.watchdogMs;
    if (this.forgetRestarts) {
      this.restarts = 0;
      this.backoffFrom = undefined;
      this.forgetRestarts = false;
    }
    if (this.service.prepares) this.enterPreparing();
    else this.enterCondition();
  }

  /** No timeout applies: a hook may take long, as when it pulls an image. */
  protected enterPreparing(): void {
    this.setState("preparing");
    this.push({ type: "prepare" });
  }

  protected progressed(text: string): void {
    if (this.sub !== "preparing") return;
    this.statusText = text;
    this.changed(false);
  }

  protected prepared(service: ServiceSettings): void {
    if (this.sub !== "preparing") return;
    this.service = service;
    this.statusText = "";
    this.enterCondition();
  }

  protected prepareFailed(message: string): void {
    if (this.sub !== "preparing") return;
    this.statusText = message;
    this.warn(`Failed to prepare: ${message}`);
    this.enterDead("resources", true);
  }

  protected enterCondition(): void {
    this.runSection("ExecCondition", "condition", () => this.enterStartPre());
  }

  protected enterStartPre(): void {
    this.runSection("ExecStartPre", "start-pre", () => this.enterStart());
  }

  protected enterStart(): void {
    if (this.service.execStart.length === 0) {
      // A oneshot with only stop commands must still be seen to pass through `start`.
      this.setState("start");
      this.enterStartPost();
      return;
    }
    const queue: CommandQueue = {
      section: "ExecStart",
      commands: this.service.execStart,
      index: 0,
    };
    const role = this.service.type === "forking" ? "control" : "main";
    if (role === "control") this.control = queue;
    else this.main = queue;
    this.executed = false;
    this.spawn(role, "start");
  }

  protected mainSpawned(pid: number, first: boolean): void {
    this.mainPid = pid;
    this.mainKnown = true;
    if (this.service.type === "simple" || this.service.type === "idle") {
      this.enterStartPost();
      return;
    }
    this.armCommand("start");
    if (first) this.setState("start");
    else this.changed(false);
  }

  protected execSucceeded(pid: number): void {
    if (pid !== this.mainPid || this.executed) return;
    const { isSettingUp } = this;
    this.executed = true;
    if (this.sub === "start" && this.service.type === "exec") this.enterStartPost();
    else if (isSettingUp) this.changed(true);
  }

  /** A dbus service is started once it owns its name, and stops when it releases it. */
  protected busNameChanged(owned: boolean): void {
    this.busNameOwned = owned;
    if (this.sub === "start" && owned) this.enterStartPost();
    else if (this.sub === "running" && !owned) this.enterRunning("success");
  }

  protected enterStartPost(): void {
    this.watchdog();
    this.runSection("ExecStartPost", "start-post", () => this.enterRunning("success"));
  }

  /** Looks for the daemon after a forking service's commands have finished. */
  protected findMain(): void {
    const { pidFile } = this.service;
    // Do not guess a PID that is already known.
    if (pidFile === undefined && this.mainKnown) this.mainFound(this.mainPid);
    else this.push({ type: "find-main", pidFile, waits: this.needsPidFile() });
  }

  /** True once no command remains to run, so only the daemon can still write the PID file. */
  protected needsPidFile(): boolean {
    const { pidFile, execStartPost } = this.service;
    return pidFile !== undefined && (this.sub === "start-post" || execStartPost.length === 0);
  }

  protected mainFound(pid: number): void {
    if (!this.awaitsMain()) return;
    if (pid > 0 && pid !== this.mainPid) {
      this.mainPid = pid;
      this.mainKnown = true;
      this.push({ type: "watch-main", pid });
    }
    if (pid === 0 && this.needsPidFile()) {
      this.warn("Daemon never wrote its PID file. Failing.");
      if (this.sub === "start") this.enterKill("stop-sigterm", "protocol");
      else this.enterStop("protocol");
    } else if (this.sub === "start") this.enterStartPost();
    else this.enterRunning("success");
  }

  /** True while the daemon's PID is still being looked for. */
  protected awaitsMain(): boolean {
    const isStarting = this.sub === "start" || this.sub === "start-post";
    return isStarting && this.service.type === "forking" && !this.control;
  }

  /** Earlier failures count too: the main process may have exited while a command ran. */
  protected enterRunning(result: ServiceResult): void {
    this.fail(result);
    if (this.result !== "success") {
      this.enterKill("stop-sigterm", this.result);
    } else if (this.good()) {
      this.enterUp();
    } else if (this.service.remainAfterExit) {
      this.timer("state", undefined);
      this.setState("exited");
    } else {
      this.enterStop("success");
    }
  }

  /** Enters the running state, or the state that the service last reported with sd_notify. */
  protected enterUp(): void {
    switch (this.notifyState) {
      case "reloading":
        this.arm(this.service.timeoutStartMs);
        if (this.sub === "reload") this.changed(false);
        else this.setState("reload");
        break;
      case "stopping":
        this.arm(this.service.timeoutStopMs);
        this.timer("watchdog", undefined);
        this.setState("stop-sigterm");
        break;
      default:
        this.setState("running");
        this.armRuntime();
    }
  }

  /** RuntimeMaxSec= counts from when the service became active; reloads do not extend it. */
  protected armRuntime(): void {
    const { runtimeMaxMs, runtimeRandomizedExtraMs = 0 } = this.service;
    const extra = runtimeRandomizedExtraMs === 0 ? 0 : this.random() * runtimeRandomizedExtraMs;
    const left = this.upSince + runtimeMaxMs + extra - this.now.steady;
    this.arm(runtimeMaxMs > 0 ? Math.max(1, left) : 0);
  }

  /** True if the service still counts as running. */
  protected good(): boolean {
    if (this.service.type === "dbus" && !this.busNameOwned) return false;
    if (this.mainPid > 0) return true;
    const unknown = !this.mainKnown && this.service.type === "forking";
    return (unknown || this.service.exitType === "cgroup") && this.populated;
  }

  protected reload(): void {
    if (this.sub !== "running" && this.sub !== "exited") return;
    this.reloadResult = "success";
    if (this.service.type === "notify-reload" && this.mainPid > 0) {
      this.push({ type: "kill", pids: [this.mainPid], signals: ["SIGHUP"] });
      this.arm(this.service.timeoutStartMs);
      this.setState("reload");
      return;
    }
    this.runSection("ExecReload", "reload", () => this.reloaded("success"));
  }

  protected reloaded(result: ServiceResult): void {
    this.reloadResult = result;
    this.enterRunning("success");
  }

  /** A oneshot service runs its ExecStart= lines in turn; false after the last. */
  protected nextMain(): boolean {
    const queue = this.main;
    if (!queue || this.sub !== "start" || queue.index + 1 >= queue.commands.length) return false;
    queue.index += 1;
    this.spawn("main");
    return true;
  }

  protected notRunnable(section: ExecSection): void {
    switch (section) {
      case "ExecCondition":
      case "ExecStartPre":
        this.enterDead("resources", true);
        break;
      case "ExecStartPost":
        this.enterStop("resources");
        break;
      case "ExecReload":
        this.reloaded("resources");
        break;
      case "ExecStart":
      case "ExecStop":
        this.enterKill("stop-sigterm", "resources");
        break;
      case "ExecStopPost":
        this.enterKill("final-sigterm", "resources");
        break;
    }
  }

  /** Applies new settings at once, as `systemctl daemon-reload` does. Processes are unchanged. */
  protected redefined(service: ServiceSettings, limit: StartLimit): void {
    const before = this.timeLimit();
    this.service = service;
    // Keep the start count if the limit is unchanged.
    if (!limit.isLike(this.limit)) this.limit = limit;
    if (!isKillState(this.sub)) {
      this.main = this.main && continueWith(this.main, this.commands(this.main.section));
      this.control =
        this.control && continueWith(this.control, this.commands(this.control.section));
    }
    const after = this.timeLimit();
    if (after === before || this.restartDue) return;
    if (this.sub === "running") this.armRuntime();
    else if (after === 0 && this.sub !== "auto-restart") this.arm(0);
    else this.arm(Math.max(1, this.stateSince + after - this.now.steady));
  }

  /** Returns the current state's timeout in milliseconds, or 0 for none. */
  protected timeLimit(): number {
    const { sub, service } = this;
    if (sub === "auto-restart") return this.restartDelayMs;
    if (sub === "running") return service.runtimeMaxMs + (service.runtimeRandomizedExtraMs ?? 0);
    if (this.idle || sub === "exited" || sub === "preparing") return 0;
    return isKillState(sub) ? this.killTimeout(sub) : this.commandTimeout(sub);
  }

  /** Resumes the pending actions of the state machine that this one was restored from. */
  protected resume(): void {
    const left = (at: number | undefined): number | undefined =>
      at === undefined ? undefined : Math.max(0, at - this.now.steady);
    this.timer("state", left(this.deadline));
    this.timer("watchdog", left(this.watchdogAt));
    if (this.pending) this.requestPending();
    else if (this.sub === "preparing") this.push({ type: "prepare" });
    // The supervisor may have been killed before it sent the signal.
    else if (isKillState(this.sub)) this.kill(this.sub);
    if (this.awaitsMain()) this.findMain();
    if (this.mainPid > 0) this.push({ type: "watch-main", pid: this.mainPid });
    if (this.sub === "auto-restart" && this.restartDue) this.push({ type: "restart" });
    // A service whose first spawn is pending is idle, but is about to need its sandbox.
    if (this.idle && !this.pending) {
      this.push({ type: "release", restarts: this.sub === "auto-restart" });
    }
  }
}
