import type { ServiceResult } from "../types.js";
import { type CommandQueue, continueWith } from "./command-queue.js";
import { isKillState, StoppingMachine } from "./machine-stop.js";
import type { ExecSection } from "./protocol.js";
import { restartDelay } from "./restart.js";
import type { ServiceSettings } from "./service-settings.js";
import type { StartLimit } from "./start-limit.js";

/** The way up: conditions, ExecStartPre=, the main process by Type=, ExecStartPost=; and reloading. */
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
    // As in systemd, RestartSec= is kept: the restart job that comes after it takes this one's place.
    if (this.sub === "auto-restart") return;
    this.result = "success";
    this.reloadResult = "success";
    this.exit = undefined;
    this.statusText = "";
    this.statusErrno = 0;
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
      // Of a oneshot that only stops something, others must see that it was starting.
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
    if (this.service.type !== "exec" || pid !== this.mainPid || this.executed) return;
    this.executed = true;
    if (this.sub === "start") this.enterStartPost();
  }

  /** A dbus service has started when it has its name, and goes when it gives that up. */
  protected busNameChanged(owned: boolean): void {
    this.busNameOwned = owned;
    if (this.sub === "start" && owned) this.enterStartPost();
    else if (this.sub === "running" && !owned) this.enterRunning("success");
  }

  protected enterStartPost(): void {
    this.watchdog();
    this.runSection("ExecStartPost", "start-post", () => this.enterRunning("success"));
  }

  /** A forking service's commands are over: asks which process is the daemon. */
  protected findMain(): void {
    const { pidFile } = this.service;
    // What is known is not guessed again.
    if (pidFile === undefined && this.mainKnown) this.mainFound(this.mainPid);
    else this.push({ type: "find-main", pidFile, waits: this.needsPidFile() });
  }

  /** From now on there is no other who could write it but the daemon. */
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

  /** The question which process is the daemon has no answer yet. */
  protected awaitsMain(): boolean {
    const isStarting = this.sub === "start" || this.sub === "start-post";
    return isStarting && this.service.type === "forking" && !this.control;
  }

  /** What went wrong since the start counts, too: the main process may have ended beside a command. */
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

  /** Up, and what the service last said of itself holds. */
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

  /** RuntimeMaxSec= counts from when the service came up: no reload prolongs it. */
  protected armRuntime(): void {
    const { runtimeMaxMs, runtimeRandomizedExtraMs = 0 } = this.service;
    const extra = runtimeRandomizedExtraMs === 0 ? 0 : this.random() * runtimeRandomizedExtraMs;
    const left = this.upSince + runtimeMaxMs + extra - this.now.steady;
    this.arm(runtimeMaxMs > 0 ? Math.max(1, left) : 0);
  }

  /** Something is left for which the service counts as running. */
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

  /** As after `systemctl daemon-reload`: all counts at once but for what the processes were started with. */
  protected redefined(service: ServiceSettings, limit: StartLimit): void {
    const before = this.timeLimit();
    this.service = service;
    // What was counted stays.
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

  /** How long the present state may last, in milliseconds; 0 where nothing limits it. */
  protected timeLimit(): number {
    const { sub, service } = this;
    if (sub === "auto-restart") return restartDelay(service, this.restarts + 1);
    if (sub === "running") return service.runtimeMaxMs + (service.runtimeRandomizedExtraMs ?? 0);
    if (this.idle || sub === "exited" || sub === "preparing") return 0;
    return isKillState(sub) ? this.killTimeout(sub) : this.commandTimeout(sub);
  }

  /** Takes up again what another machine, whose image this one has, was about to do. */
  protected resume(): void {
    const left = (at: number | undefined): number | undefined =>
      at === undefined ? undefined : Math.max(0, at - this.now.steady);
    this.timer("state", left(this.deadline));
    this.timer("watchdog", left(this.watchdogAt));
    if (this.pending) this.askForPending();
    else if (this.sub === "preparing") this.push({ type: "prepare" });
    // It may have been killed between deciding to signal and signalling.
    else if (isKillState(this.sub)) this.kill(this.sub);
    if (this.awaitsMain()) this.findMain();
    if (this.mainPid > 0) this.push({ type: "watch-main", pid: this.mainPid });
    if (this.sub === "auto-restart" && this.restartDue) this.push({ type: "restart" });
    // With its first command still to come, a service is idle, but about to need its sandbox.
    if (this.idle && !this.pending) {
      this.push({ type: "release", restarts: this.sub === "auto-restart" });
    }
  }
}
