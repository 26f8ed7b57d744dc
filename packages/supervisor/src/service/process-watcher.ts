import type { ServiceSection } from "@flotilla/units";
import type { Clock } from "../clock.js";
import type { ProcessExit, RunningProcess, Sandbox, UnhandledSignal } from "../runtime.js";
import { guessMain, readPidFile } from "./main-process.js";
import type { ServiceEvent } from "./protocol.js";

/** The polling interval for PID files and for processes that are not our children. */
const POLL_MS = 100;

/** The `executed` promise of a process that is already running. */
const EXECUTED: Promise<undefined> = Promise.resolve(undefined);

/** How long a signal waits for execve, so that the set-up before it does not swallow the signal. */
const EXECUTE_WAIT_MS = 1_000;

type NotifyEvent = ServiceEvent & { readonly type: "notify" };

/** The parts of an activation that {@link ProcessWatcher} uses. */
export interface ProcessWatcherOptions {
  readonly sandbox: Sandbox;
  readonly clock: Clock;
  /** Returns the service's current definition. */
  readonly service: () => ServiceSection;
  readonly post: (event: ServiceEvent) => void;
  readonly log: (message: string) => void;
}

/** Follows the processes in one sandbox, and reports their starts, notifications and exits as events. */
export class ProcessWatcher {
  readonly #options: ProcessWatcherOptions;
  readonly #own = new Set<number>();
  readonly #starting = new Set<Promise<unknown>>();
  readonly #polls = new Set<() => void>();
  /** Incremented when the sandbox becomes empty, to detect stale results of `pids`. */
  #emptied = 0;
  /** The notification being validated, if any. */
  #notified: Promise<void> | undefined;
  #released = false;

  constructor(options: ProcessWatcherOptions) {
    this.#options = options;
    const { sandbox, post } = options;
    sandbox.onNotify = (message, pid, descriptors) => {
      this.#notified = this.#notify({ type: "notify", message, pid, descriptors });
      return this.#notified;
    };
    sandbox.onOomKilled = () => post({ type: "oom-killed", isNew: true });
    sandbox.onEmpty = () => {
      this.#emptied += 1;
      post({ type: "empty" });
    };
  }

  /** Returns no PIDs on error, so callers treat the processes as gone. */
  pids(): Promise<readonly number[]> {
    return this.#options.sandbox.pids().catch(() => []);
  }

  /** Tracks a process. `isIdle` means that it may wait a long time before it executes. */
  follow(running: RunningProcess, path: string, isIdle = false): void {
    this.#own.add(running.pid);
    const over = (): unknown => this.#starting.delete(starting);
    const starting: Promise<unknown> = running.executed.then(over, over);
    if (!isIdle) this.#starting.add(starting);
    void this.#watch(running, path);
  }

  /** Signals `pids`, or all processes if undefined. Ignores those that have exited. */
  async kill(
    pids: readonly number[] | undefined,
    signals: readonly string[],
    unhandled?: UnhandledSignal,
  ): Promise<void> {
    const { sandbox } = this.#options;
    await this.#executed();
    // Send them concurrently. The runtime preserves the order, unless `unhandled` makes it look first.
    const sent = signals.flatMap((signal) =>
      pids
        ? pids.map((pid) => sandbox.signal(pid, signal, unhandled))
        : [sandbox.signalAll(signal)],
    );
    const listing = sandbox.pids().catch(() => undefined);
    await Promise.allSettled(sent);
    const left = await listing;
    if (left?.length === 0) this.#options.post({ type: "empty" });
  }

  /** Looks for the daemon of a forking service and reports it as `main-found`; see `find-main`. */
  findMain(pidFile: string | undefined, waits: boolean, guesses: boolean): void {
    this.#poll(async () => {
      const pids = await this.pids();
      let pid = 0;
      if (pidFile !== undefined) pid = await this.#readPidFile(pidFile, pids);
      else if (guesses) pid = await guessMain(pids);
      if (pid === 0 && waits && pids.length > 0) return false;
      this.#options.post({ type: "main-found", pid });
      return true;
    });
  }

  /** Watches for the exit of a main process that the supervisor did not spawn. */
  watchForeign(pid: number): void {
    if (this.#own.has(pid)) return;
    const watched =
      this.#options.sandbox.watch?.(pid) ?? Promise.reject(new Error("not to be told"));
    void watched.then(
      (running) => {
        this.#own.add(pid);
        return this.#watch({ ...running, executed: EXECUTED }, "it");
      },
      () => this.#pollForeign(pid),
    );
  }

  /** Polls for the exit of another process's child, whose exit status is not available. */
  #pollForeign(pid: number): void {
    this.#poll(async () => {
      const pids = await this.pids();
      if (pids.includes(pid)) return false;
      const populated = pids.length > 0;
      this.#exited(pid, { type: "exited", code: 0 }, { populated });
      return true;
    });
  }

  /** Stops polling and reporting exits. */
  close(): void {
    this.#released = true;
    for (const cancel of this.#polls) cancel();
    this.#polls.clear();
  }

  async #executed(): Promise<void> {
    if (this.#starting.size === 0) return;
    await new Promise<void>((resolve) => {
      const cancel = this.#options.clock.setTimer(EXECUTE_WAIT_MS, resolve);
      void Promise.allSettled(this.#starting).then(() => {
        cancel();
        resolve();
      });
    });
  }

  async #watch(running: RunningProcess, path: string): Promise<void> {
    const exit = await this.#end(running, path);
    if (this.#released) return;
    // The process may exit cleanly even though the OOM killer killed one of its children.
    const oomKilled = await this.#options.sandbox.oomKilled().catch(() => false);
    if (oomKilled) this.#options.post({ type: "oom-killed" });
    const emptiedBefore = this.#emptied;
    const left = await this.pids();
    const populated = this.#emptied === emptiedBefore && left.some((pid) => pid !== running.pid);
    const { pidFile } = this.#options.service();
    const named = pidFile && populated ? await this.#readPidFile(pidFile, left) : 0;
    const successor = named === running.pid || named === 0 ? undefined : named;
    this.#exited(running.pid, exit, { populated, successor });
  }

  /** A process that the runtime lost sight of counts as killed. */
  async #end(running: RunningProcess, path: string): Promise<ProcessExit> {
    try {
      const failure = await running.executed;
      if (!failure) {
        const address = this.#options.sandbox.containerAddress;
        this.#options.post({ type: "executed", pid: running.pid, ...(address && { address }) });
        return await running.exited;
      }
      this.#options.log(`Failed at step ${failure.step} running ${path}: ${failure.message}`);
      const exit = { type: "exited", code: failure.exitCode } as const;
      return failure.step === "NAMESPACE" ? { ...exit, setUpFailure: failure.message } : exit;
    } catch (error) {
      this.#options.log(`The runtime lost process ${running.pid}: ${(error as Error).message}`);
      return { type: "signaled", signal: "SIGKILL", coreDumped: false, isLost: true };
    }
  }

  #exited(
    pid: number,
    exit: ProcessExit,
    around: Pick<ServiceEvent & { type: "exited" }, "populated" | "successor">,
  ): void {
    this.#own.delete(pid);
    this.#options.post({ type: "exited", pid, exit, ...around });
  }

  /** Posts notifications in order. One with MAINPID= waits until that PID has been validated. */
  #notify(event: NotifyEvent): Promise<void> | undefined {
    const before = this.#notified;
    const named = event.message["MAINPID"];
    if (before === undefined && (named === undefined || this.#own.has(Number(named)))) {
      this.#options.post(event);
      return undefined;
    }
    const emitted: Promise<void> = this.#emitChecked(event, before).finally(() => {
      if (this.#notified === emitted) this.#notified = undefined;
    });
    return emitted;
  }

  async #emitChecked(event: NotifyEvent, before: Promise<void> | undefined): Promise<void> {
    await before;
    const { MAINPID: named, ...rest } = event.message;
    const isOwn = named === undefined || (await this.pids()).includes(Number(named));
    if (!isOwn)
      this.#options.log(`New main PID ${named} does not belong to the service, ignoring.`);
    this.#options.post(isOwn ? event : { ...event, message: rest });
  }

  #readPidFile(pidFile: string, pids: readonly number[]): Promise<number> {
    return readPidFile(pidFile, this.#options.service().rootDirectory ?? "/", pids);
  }

  /** Calls `ask` now and every POLL_MS, until it returns true or the activation ends. */
  #poll(ask: () => Promise<boolean>): void {
    let cancelTimer = (): void => {};
    const cancel = (): void => cancelTimer();
    const turn = async (): Promise<void> => {
      if (this.#released || (await ask()) || this.#released) this.#polls.delete(cancel);
      else cancelTimer = this.#options.clock.setTimer(POLL_MS, () => void turn());
    };
    this.#polls.add(cancel);
    void turn();
  }
}
