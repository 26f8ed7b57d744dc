import { messageOf } from "@flotilla/internal";
import type { JobResult, LocalSupervisor, Supervisor } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { staysDown, unitStatus, wasStopped } from "../host/unit-status.js";
import type { Exit } from "../runs/run-recorder.js";
import { LoadAttempts, type LoadFailure } from "./load-attempts.js";

/** The desired state of one unit on this machine. */
export interface UnitTarget {
  readonly hash: string;
  readonly content: string;
  /** The desired launch. Undefined if the unit should only be loaded. */
  readonly launch: string | undefined;
  /** Whether that launch has ended permanently, here or on another machine. */
  readonly finished: boolean;
  /** How it has ended, if that is known. */
  readonly exit?: Exit;
}

/** The local state of a loaded unit. */
export interface LoadedUnit {
  readonly hash: string;
  /** The launch that the unit was started for, whatever the outcome. */
  readonly launch: string | undefined;
  /** The result of that start. Undefined while it is in progress. */
  readonly started?: JobResult | undefined;
  /** When that start ended or, while it is in progress, began. Milliseconds since the epoch. */
  readonly startedAt?: number | undefined;
  /** The reason why the supervisor has refused that start, such as a setting that it does not support. */
  readonly refusal?: string | undefined;
  /** The reason why the last attempt to unload it has failed, while that is still to be done. */
  readonly unloadFailure?: string | undefined;
}

/** What the next flotillad must know about a launched unit. */
export type Launched = Omit<LoadedUnit, "hash" | "refusal" | "unloadFailure"> & {
  readonly launch: string;
};

/** The effect of a launch's earlier jobs on a start that only resumes it. */
export interface Resumption {
  /** The units that the start leaves out: the jobs, and the units that require one which has failed. */
  readonly skip: readonly string[];
  /** Present if the unit stays down, as it was: the result of its earlier start. */
  readonly result?: "failed" | "dependency";
}

export interface UnitWorkerOptions {
  readonly name: string;
  readonly supervisor: Supervisor & Pick<LocalSupervisor, "pendingStart" | "content">;
  readonly log: Logger;
  /** Called when {@link UnitWorker.loaded} changes. */
  readonly onLoaded: (name: string) => void;
  /** Called when {@link UnitWorker.loadFailure} changes. */
  readonly onLoadFailure?: ((name: string) => void) | undefined;
  /** The unit's state, if it was adopted from an earlier flotillad. */
  readonly adopted?: LoadedUnit | undefined;
  /** Called before the unit is started for a launch. */
  readonly beforeStart?: (name: string) => void;
  /** Called before a start that may only resume a launch. */
  readonly beforeResume?: (name: string, launch: string) => Resumption;
  /** Called and awaited before the unit is stopped. */
  readonly beforeStop: (name: string) => Promise<void>;
  /** Called when a start begins and when it ends, and with undefined when the unit is stopped. */
  readonly onLaunched: (name: string, launched: Launched | undefined) => void;
  /** Called in place of a start, for a launch that has ended before. */
  readonly onRestored?: (name: string, launch: string, exit: Exit) => void;
  /** Called when a background operation ends, so that the agent reconciles again. */
  readonly onSettled: () => void;
}

/**
 * Reconciles one unit on this machine with its desired state. Loading and starting are separate
 * steps, so that all units are loaded before any that may require another is started. A unit is
 * started once per launch; after that its Restart= policy applies.
 *
 * Starts and stops are not awaited: each may last as long as the unit's own timeouts, and must not
 * delay other units.
 */
export class UnitWorker {
  readonly #name: string;
  readonly #supervisor: UnitWorkerOptions["supervisor"];
  readonly #log: Logger;
  readonly #onLoaded: (name: string) => void;
  readonly #onSettled: () => void;
  readonly #onLaunched: UnitWorkerOptions["onLaunched"];
  readonly #onRestored: UnitWorkerOptions["onRestored"];
  readonly #beforeStart: UnitWorkerOptions["beforeStart"];
  readonly #beforeResume: UnitWorkerOptions["beforeResume"];
  readonly #beforeStop: UnitWorkerOptions["beforeStop"];
  readonly #onLoadFailure: UnitWorkerOptions["onLoadFailure"];
  readonly #attempts = new LoadAttempts();
  readonly #unloadAttempts = new LoadAttempts();
  #loaded: string | undefined;
  #launched: string | undefined;
  #unloading = false;
  /** A temporary stop is in progress. The next launch after it starts the unit again. */
  #pausing = false;
  /** The number of starts in progress. They may be waiting for other units. */
  #starts = 0;
  /** The machine's load count when a start was refused for a missing dependency. */
  #refusedAt: number | undefined;
  /** The result of the last start. */
  #started: JobResult | undefined;
  #startedAt: number | undefined;
  /** The reason why the supervisor has refused the last start. */
  #refusal: string | undefined;
  #mayResume: boolean;

  constructor(options: UnitWorkerOptions) {
    this.#name = options.name;
    this.#supervisor = options.supervisor;
    this.#log = options.log.child({ unit: options.name });
    this.#onLoaded = options.onLoaded;
    this.#onLoadFailure = options.onLoadFailure;
    this.#onSettled = options.onSettled;
    this.#onLaunched = options.onLaunched;
    this.#onRestored = options.onRestored;
    this.#beforeStart = options.beforeStart;
    this.#beforeResume = options.beforeResume;
    this.#beforeStop = options.beforeStop;
    const { adopted } = options;
    this.#loaded = adopted?.hash;
    this.#launched = adopted?.launch;
    this.#started = adopted?.started;
    this.#startedAt = adopted?.startedAt;
    this.#mayResume = !hasRun(this.#started);
    if (this.#launched === undefined || this.#started !== undefined) return;
    // The earlier flotillad did not see the end of the start. If its job is gone, so is the result.
    const job = options.supervisor.pendingStart?.(this.#name);
    if (job !== undefined) this.#followStart(this.#launched, job);
    else this.#started = this.#isUp() ? "done" : "canceled";
  }

  #setLaunched(launch: string | undefined): void {
    if (launch === undefined && this.#launched === undefined) return;
    this.#launched = launch;
    const start = { started: this.#started, startedAt: this.#startedAt };
    // The next flotillad may be a release that accepts the file, so it must try again.
    const isForgotten = launch === undefined || this.#refusal !== undefined;
    this.#onLaunched(this.#name, isForgotten ? undefined : { launch, ...start });
  }

  get loaded(): LoadedUnit | undefined {
    const hash = this.#loaded;
    if (hash === undefined) return undefined;
    const launch = this.#launched;
    const refusal = launch === undefined ? undefined : this.#refusal;
    const start = { started: this.#started, startedAt: this.#startedAt, refusal };
    return { hash, launch, ...start, unloadFailure: this.#unloadAttempts.failure?.reason };
  }

  /** The reason why the wanted file is not loaded, if an attempt has failed. */
  get loadFailure(): LoadFailure | undefined {
    return this.#attempts.failure;
  }

  /**
   * Whether the next start may follow a reboot, a move or a partition. Any other is a restart, which runs
   * the unit's jobs again, as under systemd.
   */
  get mayResume(): boolean {
    return this.#mayResume;
  }

  /** Whether the unit is stopping in order to start again. */
  get isPausing(): boolean {
    return this.#pausing;
  }

  /** Whether the unit is being paused or unloaded. */
  get isLeaving(): boolean {
    return this.#pausing || this.#unloading;
  }

  /** See {@link wasStopped}. */
  get wasStopped(): boolean {
    const status = unitStatus(this.#supervisor, this.#name);
    return status !== undefined && wasStopped(status);
  }

  /**
   * Loads, replaces or unloads. A replaced unit is unloaded first, and loaded by a later call.
   * Resolves to true when the unit was loaded. After a failure, calls do nothing for a while.
   */
  async prepare(target: UnitTarget | undefined): Promise<boolean> {
    if (this.#unloading) return false;
    if (target !== undefined && this.#loaded === target.hash) {
      this.#forgetUnloadFailure();
      // A file with the same hash changes only how the unit is managed. Loading it restarts nothing.
      const isChanged = this.#supervisor.content(this.#name) !== target.content;
      if (isChanged) await this.#load(target);
      else this.#attempts.reset();
      return false;
    }
    if (this.#loaded !== undefined) {
      this.#unload(this.#loaded);
      return false;
    }
    if (target === undefined) {
      this.#forgetLoadFailure();
      return false;
    }
    if (!(await this.#load(target))) return false;
    this.#loaded = target.hash;
    this.#attempts.reset();
    this.#onLoaded(this.#name);
    return true;
  }

  /** Resolves to whether the supervisor has the file now. */
  async #load(target: UnitTarget): Promise<boolean> {
    if (!this.#attempts.isDue(target)) return false;
    this.#log.info({ hash: target.hash.slice(0, 7) }, "loading");
    try {
      await this.#supervisor.load(this.#name, target.content);
      return true;
    } catch (error) {
      this.#log.warn({ reason: messageOf(error) }, "cannot load the unit");
      this.#attempts.fail(target, error);
      this.#onLoadFailure?.(this.#name);
      return false;
    }
  }

  #forgetLoadFailure(): void {
    if (this.#attempts.failure === undefined) return;
    this.#attempts.reset();
    this.#onLoadFailure?.(this.#name);
  }

  /**
   * Starts or stops the unit. `loads` counts the units loaded on this machine so far, plus the
   * dependencies on other machines. A start that was refused for a missing dependency is retried
   * when that count grows.
   */
  launch(target: UnitTarget | undefined, loads: number): void {
    if (target === undefined || this.#unloading || this.#loaded !== target.hash) return;
    if (this.#pausing) return;
    const { launch, finished, exit } = target;
    if (launch === undefined) {
      if (this.#refusedAt !== undefined) this.#forgetRefusal();
      if (this.#launched !== undefined) this.#stop();
    } else if (this.#launched === launch) return;
    else if (finished) {
      this.#started = exit?.failed ? "failed" : "done";
      this.#setLaunched(launch);
      if (exit !== undefined) this.#onRestored?.(this.#name, launch, exit);
      this.#onLoaded(this.#name);
    } else if (this.#refusedAt !== loads) this.#start(launch, loads);
  }

  #forgetRefusal(): void {
    this.#refusedAt = undefined;
    this.#started = undefined;
    this.#onLoaded(this.#name);
  }

  #start(launch: string, loads: number): void {
    // An earlier failure must not block this launch, or be reported as its result while it waits.
    // A stopped unit may have used up its start limit too, by its own restarts or those of a dependency.
    const { active, startedAt } = unitStatus(this.#supervisor, this.#name) ?? {};
    const hasEnded = active === "failed" || (active === "inactive" && startedAt !== undefined);
    if (this.#launched !== undefined || hasEnded) this.#supervisor.resetFailed(this.#name);
    this.#beforeStart?.(this.#name);
    const resumption = this.#mayResume ? this.#beforeResume?.(this.#name, launch) : undefined;
    this.#refusedAt = undefined;
    this.#started = resumption?.result;
    this.#refusal = undefined;
    this.#startedAt = Date.now();
    this.#setLaunched(launch);
    if (resumption?.result !== undefined) {
      this.#onLoaded(this.#name);
      return;
    }
    this.#log.info("starting");
    // Notify now: a unit that is already up, or cannot be started at all, causes no state change.
    this.#onLoaded(this.#name);
    const job = this.#supervisor.start(this.#name, { skip: resumption?.skip ?? [] });
    this.#followStart(launch, job, loads);
  }

  #followStart(launch: string, job: Promise<JobResult>, loads?: number): void {
    this.#starts++;
    const started = job.finally(() => this.#starts--);
    this.#follow("start", started, (result, refusal) => {
      if (this.#launched !== launch) return;
      this.#refusal = refusal;
      this.#started = result;
      this.#startedAt = Date.now();
      if (hasRun(result)) this.#mayResume = false;
      const isRefused = result === "missing" || result === "refused";
      this.#setLaunched(isRefused ? undefined : launch);
      if (result === "missing") this.#refusedAt = loads;
      if (isRefused) this.#onSettled();
      this.#onLoaded(this.#name);
    });
  }

  /**
   * Stops the unit immediately, without withdrawing it first, because the machine is partitioned.
   * The next `launch` starts it again, unless it had already exited: that launch is over and may
   * have completed its work.
   */
  letGo(): void {
    if (!this.#isUp()) return;
    this.#mayResume = true;
    this.#stop(Promise.resolve());
  }

  /**
   * Stops the unit gracefully, so that the next `launch` or its trigger starts it again, as after
   * `letGo`. That launch also starts a unit that is down because a dependency failed or, if
   * `hasFollowed`, because it stopped with one.
   */
  pause(hasFollowed: boolean): void {
    if (this.#pausing) return;
    const isDown = this.#launched !== undefined && (this.#started === "dependency" || hasFollowed);
    if (!this.#isUp() && !isDown) return;
    this.#pausing = true;
    this.#mayResume = false;
    this.#stop(this.#beforeStop(this.#name), () => {
      this.#pausing = false;
      this.#onSettled();
    });
  }

  /** Lets the next `launch` start it again if it has ended. */
  relaunch(): void {
    if (this.#launched === undefined || this.#isUp()) return;
    // In the other order, the reset would be recorded as the launch's success.
    this.#setLaunched(undefined);
    this.#supervisor.resetFailed(this.#name);
    this.#onLoaded(this.#name);
  }

  /** Like `relaunch`, but first stops a unit that is still up, such as an unhealthy one. */
  retry(): void {
    if (this.#isUp()) this.pause(false);
    else this.relaunch();
  }

  #isUp(): boolean {
    const status = unitStatus(this.#supervisor, this.#name);
    return (status !== undefined && !staysDown(status)) || this.#starts > 0;
  }

  #stop(before = this.#beforeStop(this.#name), then: () => void = () => undefined): void {
    this.#setLaunched(undefined);
    this.#log.info("stopping");
    this.#onLoaded(this.#name);
    const stopped = before.then(() => {
      // If the unit was launched again meanwhile, leave it running.
      return this.#launched === undefined ? this.#supervisor.stop(this.#name) : this.#stay();
    });
    this.#follow("stop", stopped, then);
  }

  #stay(): JobResult {
    this.#onLoaded(this.#name);
    return "canceled";
  }

  #forgetUnloadFailure(): void {
    if (this.#unloadAttempts.failure === undefined) return;
    this.#unloadAttempts.reset();
    this.#onLoaded(this.#name);
  }

  #unload(hash: string): void {
    const attempt = { hash, launch: undefined };
    if (!this.#unloadAttempts.isDue(attempt)) return;
    this.#unloading = true;
    this.#mayResume = false;
    this.#attempts.reset();
    this.#refusal = undefined;
    this.#setLaunched(undefined);
    this.#refusedAt = undefined;
    this.#log.info("unloading");
    const unloaded = this.#beforeStop(this.#name).then(() => this.#supervisor.unload(this.#name));
    unloaded.then(
      () => {
        this.#unloading = false;
        this.#unloadAttempts.reset();
        this.#loaded = undefined;
        this.#onLoaded(this.#name);
        this.#onSettled();
      },
      (error: unknown) => {
        this.#unloading = false;
        this.#log.warn({ reason: messageOf(error) }, "cannot unload the unit");
        this.#unloadAttempts.fail(attempt, error);
        this.#onLoaded(this.#name);
        this.#onSettled();
      },
    );
  }

  #follow(
    what: string,
    job: Promise<JobResult>,
    then: (result: JobResult, refusal?: string) => void,
  ): void {
    job.then(
      (result) => {
        this.#log.info({ result }, `${what} finished`);
        then(result);
      },
      (error: unknown) => {
        this.#log.warn({ reason: messageOf(error) }, `${what} failed`);
        then("failed", messageOf(error));
      },
    );
  }
}

/** Tells whether a start has reached the unit itself. */
function hasRun(result: JobResult | undefined): boolean {
  return result === "done" || result === "failed";
}
