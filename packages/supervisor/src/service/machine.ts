import type { Moment } from "../clock.js";
import { isHookCommand } from "../container/lifecycle-hooks.js";
import type { ProcessExit } from "../runtime.js";
import type { ServiceResult } from "../types.js";
import { describeExit } from "./exit-status.js";
import { StartingMachine } from "./machine-start.js";
import { type NotifyMessage, type NotifyState, parseNotify } from "./notify.js";
import type { ServiceAction, ServiceEvent } from "./protocol.js";

type NotifyEvent = ServiceEvent & { readonly type: "notify" };

/**
 * The service state machine, with systemd's states, results and command order (systemd.service(5);
 * names as in `systemctl show`). It is synchronous, deterministic and free of I/O: it takes events
 * and times, and returns actions.
 */
export class ServiceMachine extends StartingMachine {
  /**
   * Handles one event at `now` and returns the actions to run, in order. `stopPending` is true if
   * the service has a stop job.
   */
  handle(event: ServiceEvent, now: Moment, stopPending = false): readonly ServiceAction[] {
    this.actions = [];
    this.now = now;
    this.stopPending = stopPending;
    switch (event.type) {
      case "start":
        this.start();
        break;
      case "stop":
        this.stop(event.restarts ?? false);
        break;
      case "reload":
        this.reload();
        break;
      case "reset-failed":
        this.resetFailed();
        break;
      case "restore-exit":
        this.restoreExit(event.code, event.failed);
        break;
      case "redefined":
        this.redefined(event.service, event.limit);
        break;
      case "resume":
        this.resume();
        break;
      case "progress":
        this.progressed(event.text);
        break;
      case "prepared":
        this.prepared(event.service);
        break;
      case "prepare-failed":
        this.prepareFailed(event.message);
        break;
      case "healthy":
        if (this.sub === "start" && this.mainPid > 0) this.enterStartPost();
        break;
      case "spawned":
        this.spawned(event.pid);
        break;
      case "spawn-failed":
        this.spawnFailed(event.message);
        break;
      case "executed":
        this.execSucceeded(event.pid);
        break;
      case "exited":
        this.populated = event.populated;
        if (event.successor !== undefined && event.pid === this.mainPid) {
          this.mainMoved(event.successor);
        } else this.exited(event.pid, event.exit);
        break;
      case "empty":
        this.populated = false;
        this.emptied();
        break;
      case "oom-killed":
        this.outOfMemory(event.isNew === true);
        break;
      case "main-found":
        this.mainFound(event.pid);
        break;
      case "notify":
        this.notified(parseNotify(event.message), event);
        break;
      case "bus-name":
        this.busNameChanged(event.owned);
        break;
      case "timer":
        if (event.timer === "watchdog") this.watchdogExpired();
        else this.timedOut();
        break;
    }
    return this.actions;
  }

  /** As in systemd, clears the result in any state, so Restart= sees only later failures. */
  protected resetFailed(): void {
    this.limit.reset();
    this.startLimitHit = false;
    this.restarts = 0;
    this.backoffFrom = undefined;
    this.forgetRestarts = false;
    this.result = "success";
    this.reloadResult = "success";
    if (this.sub === "failed") this.setState("dead");
    else this.changed(false);
  }

  protected restoreExit(code: number, failed: boolean): void {
    if (this.sub !== "dead") return;
    this.exit = { type: "exited", code };
    this.executed = true;
    this.stopAsked = false;
    this.result = failed ? "exit-code" : "success";
    this.setState(failed ? "failed" : "dead");
  }

  protected exited(pid: number, exit: ProcessExit): void {
    if (pid === this.mainPid) this.mainExited(exit);
    else if (pid === this.controlPid) this.controlExited(exit);
  }

  /** Follows a daemon that replaced itself, as in an upgrade, and rewrote its PID file first. */
  protected mainMoved(pid: number): void {
    this.log(`Main PID changes from ${this.mainPid} to ${pid}, by PIDFile=.`);
    this.mainPid = pid;
    this.push({ type: "watch-main", pid });
    this.changed(false);
  }

  /** An init or a shell reports the SIGKILL of its child as status 137. */
  protected diedOfOom(exit: ProcessExit): boolean {
    const wasKilled = exit.type === "signaled" ? exit.signal === "SIGKILL" : exit.code === 137;
    return wasKilled && this.oomKilled && this.service.oomPolicy === "main";
  }

  protected mainExited(exit: ProcessExit): void {
    const mode = this.service.type === "oneshot" ? "command" : "daemon";
    // The prefix of the command that forked a daemon also applies to the daemon.
    const command = this.main ? this.main.commands[this.main.index] : this.service.execStart[0];
    let result = this.classifyExit(exit, mode);
    this.log(`Main process exited, ${describeExit(exit)}`);
    this.mainPid = 0;
    this.exit = exit;
    if (result !== "success" && this.diedOfOom(exit)) result = "oom-kill";
    if (command?.ignoreFailure) result = "success";
    this.fail(result);
    if (this.service.type === "oneshot" && result === "success" && this.nextMain()) return;
    this.main = undefined;
    if (this.service.exitType === "cgroup" && this.populated) {
      this.changed(false);
      return;
    }
    switch (this.sub) {
      case "start-post":
      case "reload":
        if (this.controlPid === 0) this.enterStop(result);
        else this.changed(false);
        break;
      case "start":
        this.mainExitedInStart(result);
        break;
      case "running":
        this.enterRunning(result);
        break;
      case "stop-watchdog":
      case "stop-sigterm":
      case "stop-sigkill":
        if (this.controlPid === 0) this.enterStopPost(result);
        break;
      case "stop-post":
        if (this.controlPid === 0) this.enterKill("final-sigterm", result);
        break;
      case "final-watchdog":
      case "final-sigterm":
      case "final-sigkill":
        if (this.controlPid === 0) this.enterDead(result, true);
        break;
      default:
        this.changed(false);
    }
  }

  protected mainExitedInStart(result: ServiceResult): void {
    switch (this.service.type) {
      case "oneshot":
        if (result === "success") this.enterStartPost();
        else this.enterKill("stop-sigterm", result);
        break;
      case "notify":
      case "notify-reload":
        // It exited before READY=1, so it can become active only if another process may notify.
        if (result !== "success") this.enterKill("stop-sigterm", result);
        else if (!this.service.remainAfterExit || this.service.notifyAccess === "main") {
          this.enterKill("stop-sigterm", "protocol");
        }
        break;
      default:
        this.enterRunning(result);
    }
  }

  protected controlExited(exit: ProcessExit): void {
    const queue = this.control;
    const daemon = queue?.section === "ExecStart" && this.service.type !== "oneshot";
    let result = this.classifyExit(exit, daemon ? "daemon" : "command");
    if (queue?.section === "ExecCondition" && exit.type === "exited" && result === "exit-code") {
      if (exit.code < 255) result = "exec-condition";
    }
    if (result !== "success") this.warn(`Control process exited, ${describeExit(exit)}`);
    this.controlPid = 0;
    const command = queue?.commands[queue.index];
    const skipsRest = result !== "success" && command !== undefined && isHookCommand(command);
    if (skipsRest && this.sub === "start-post") {
      this.hookFailure = `the hook ${command.path} failed (${describeExit(exit)})`;
    }
    if (command?.ignoreFailure) result = "success";
    if (this.sub !== "reload") this.fail(result);
    if (queue && result === "success" && !skipsRest && queue.index + 1 < queue.commands.length) {
      queue.index += 1;
      this.spawn("control");
      return;
    }
    this.control = undefined;
    this.controlDone(result);
  }

  protected controlDone(result: ServiceResult): void {
    const ok = result === "success";
    switch (this.sub) {
      case "condition":
        if (ok) this.enterStartPre();
        else this.enterKill("stop-sigterm", result);
        break;
      case "start-pre":
        if (ok) this.enterStart();
        else this.enterKill("stop-sigterm", result);
        break;
      case "start":
        if (!ok) this.enterKill("stop-sigterm", result);
        else this.findMain();
        break;
      case "start-post":
        if (!ok) this.enterKill("stop-sigterm", result);
        else if (this.service.type === "forking") this.findMain();
        else this.enterRunning("success");
        break;
      case "reload":
        this.reloaded(result);
        break;
      case "stop":
        this.enterKill("stop-sigterm", result);
        break;
      case "stop-watchdog":
      case "stop-sigterm":
      case "stop-sigkill":
        if (this.mainPid === 0) this.enterStopPost(result);
        break;
      case "stop-post":
        if (this.mainPid === 0) this.enterKill("final-sigterm", result);
        break;
      case "final-watchdog":
      case "final-sigterm":
      case "final-sigkill":
        if (this.mainPid === 0) this.enterDead(result, true);
        break;
      default:
        break;
    }
  }

  protected emptied(): void {
    if (this.mainPid > 0 || this.controlPid > 0 || this.pending) return;
    switch (this.sub) {
      case "running":
        this.enterRunning("success");
        break;
      case "start":
        if (this.service.type.startsWith("notify")) this.enterKill("stop-sigterm", "protocol");
        break;
      case "stop-watchdog":
      case "stop-sigterm":
      case "stop-sigkill":
        this.enterStopPost("success");
        break;
      case "stop-post":
      case "final-watchdog":
      case "final-sigterm":
      case "final-sigkill":
        this.enterDead("success", true);
        break;
      default:
        break;
    }
  }

  protected timedOut(): void {
    const aborts = this.service.timeoutStopFailureMode === "abort";
    switch (this.sub) {
      case "condition":
      case "start-pre":
      case "start":
      case "start-post":
        this.warn(`${this.sub} operation timed out.`);
        this.giveUp(this.service.timeoutStartFailureMode);
        break;
      case "running":
        this.log("Service reached runtime time limit. Stopping.");
        this.enterStop("timeout");
        break;
      case "reload":
        this.warn("Reload operation timed out. Killing reload process.");
        if (this.controlPid > 0) {
          this.push({ type: "kill", pids: [this.controlPid], signals: ["SIGKILL"] });
        }
        this.control = undefined;
        this.controlPid = 0;
        // Stop trusting the service's RELOADING=1.
        if (this.notifyState === "reloading") this.notifyState = undefined;
        this.reloaded("timeout");
        break;
      case "stop":
        this.warn("Stopping timed out.");
        this.giveUp(this.service.timeoutStopFailureMode);
        break;
      case "stop-watchdog":
      case "stop-sigterm":
        this.warn(`State '${this.sub}' timed out.`);
        this.giveUp(this.sub === "stop-sigterm" && aborts ? "abort" : "kill");
        break;
      case "stop-sigkill":
        this.warn("Processes still around after SIGKILL. Ignoring.");
        this.enterStopPost("timeout");
        break;
      case "stop-post":
        this.warn("State 'stop-post' timed out.");
        this.giveUp(this.service.timeoutStopFailureMode, true);
        break;
      case "final-watchdog":
      case "final-sigterm":
        this.giveUp(this.sub === "final-sigterm" && aborts ? "abort" : "kill", true);
        break;
      case "final-sigkill":
        this.warn("Processes still around after final SIGKILL. Entering failed mode.");
        this.enterDead("timeout", true);
        break;
      case "auto-restart":
        this.restarts += 1;
        this.forgetRestarts = false;
        this.restartDue = true;
        this.log(`Scheduled restart job, restart counter is at ${this.restarts}.`);
        this.push({ type: "restart" });
        break;
      default:
        break;
    }
  }

  protected watchdogExpired(): void {
    if (!["start-post", "running", "reload"].includes(this.sub)) return;
    this.warn(`Watchdog timeout (limit ${this.watchdogMs} ms)!`);
    this.enterKill("stop-watchdog", "watchdog");
  }

  protected notified(message: NotifyMessage, { pid, descriptors = [] }: NotifyEvent): void {
    if (this.idle || message.barrier || !this.mayNotify(pid)) return;
    const live = ["start", "start-post", "running", "reload"].includes(this.sub);
    let isChanged = false;
    if (message.mainPid !== undefined && live && message.mainPid !== this.mainPid) {
      this.mainPid = message.mainPid;
      this.mainKnown = true;
      this.push({ type: "watch-main", pid: message.mainPid });
      isChanged = true;
    }
    if (message.status !== undefined && message.status !== this.statusText) {
      this.statusText = message.status;
      isChanged = true;
    }
    if (message.errno !== undefined && message.errno !== this.statusErrno) {
      this.statusErrno = message.errno;
      isChanged = true;
    }
    if (message.extendTimeoutMs !== undefined) this.extend(message.extendTimeoutMs);
    if (message.watchdogMs !== undefined) this.watchdogMs = message.watchdogMs;
    if (message.watchdog === "ping" || message.watchdogMs !== undefined) {
      if (live && this.sub !== "start") this.watchdog();
    }
    if (isChanged) this.changed(false);
    if (message.store) this.push({ type: "store", descriptors, ...message.store });
    if (message.unstore !== undefined) this.push({ type: "unstore", name: message.unstore });
    if (message.watchdog === "trigger") {
      this.warn("The service triggered its watchdog.");
      this.enterKill("stop-watchdog", "watchdog");
    } else if (message.state) this.notifiedState(message.state);
  }

  /** While a command runs, the state is only recorded; see `enterUp`. */
  protected notifiedState(state: NotifyState): void {
    this.notifyState = state;
    const reloads = this.sub === "reload" && this.control === undefined;
    if (state === "ready") {
      if (this.sub === "start" && this.service.type.startsWith("notify")) this.enterStartPost();
      else if (reloads) this.enterRunning("success");
    } else if (this.sub === "running" || (reloads && state === "stopping")) this.enterUp();
  }

  /**
   * Applies NotifyAccess=. An unknown sender (PID 0) passes, since it reached the unit's socket.
   */
  protected mayNotify(pid: number): boolean {
    const access = this.service.notifyAccess;
    if (access === "none") return false;
    if (access === "all" || pid === 0) return true;
    return pid === this.mainPid || (access === "exec" && pid === this.controlPid);
  }
}
