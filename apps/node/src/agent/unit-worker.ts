import type { JobResult, Supervisor } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { messageOf } from "../errors.js";
import { unitStatus } from "./unit-status.js";

/** What the cluster wants of one unit on this machine. */
export interface UnitTarget {
  readonly hash: string;
  readonly content: string;
  /** Which launch of it is wanted; undefined when it is only to be loaded. */
  readonly launch: string | undefined;
  /** That launch has done its work, here or elsewhere. */
  readonly finished: boolean;
}

/** A unit as this machine has it. */
export interface LoadedUnit {
  readonly hash: string;
  /** As which launch it was started, whatever became of it. */
  readonly launch: string | undefined;
  /** What that start came to; undefined while it is under way. */
  readonly started?: JobResult | undefined;
  /** When that start ended, milliseconds since the epoch. */
  readonly startedAt?: number | undefined;
}

export interface UnitWorkerOptions {
  readonly name: string;
  readonly supervisor: Supervisor;
  readonly log: Logger;
  /** Its {@link UnitWorker.loaded} changed. */
  readonly onLoaded: (name: string) => void;
  /** As an earlier flotillad left it, and this one adopted it. */
  readonly adopted?: LoadedUnit | undefined;
  /** Called before it is stopped; the stop waits for it. */
  readonly beforeStop: (name: string) => Promise<void>;
  /** Told as which launch it was started last; undefined when it was stopped. */
  readonly onLaunched: (name: string, launch: string | undefined) => void;
  /** Something that was not waited for is over: there may be more to do. */
  readonly onSettled: () => void;
}

/**
 * Brings one unit on this machine to where the cluster wants it. Loading and starting are apart,
 * so that all units are loaded before the first one that may require another is started. A unit
 * is started once for each launch: what happens after that is its Restart= policy's business.
 *
 * Neither a start nor a stop is waited for: each may last as long as the unit's own time-outs, and
 * no other unit of the machine shall wait for that.
 */
export class UnitWorker {
  readonly #name: string;
  readonly #supervisor: Supervisor;
  readonly #log: Logger;
  readonly #onLoaded: (name: string) => void;
  readonly #onSettled: () => void;
  readonly #onLaunched: UnitWorkerOptions["onLaunched"];
  readonly #beforeStop: UnitWorkerOptions["beforeStop"];
  #loaded: string | undefined;
  #launchedAs: string | undefined;
  #unloading = false;
  /** It is stopped, for the next launch to start it again once that is over. */
  #pausing = false;
  /** Those under way: the unit may have to wait for others. */
  #starts = 0;
  /** How many loads the machine had seen when a start was refused for want of another unit. */
  #refusedAt: number | undefined;
  /** What its last start came to. */
  #started: JobResult | undefined;
  #startedAt: number | undefined;

  constructor(options: UnitWorkerOptions) {
    this.#name = options.name;
    this.#supervisor = options.supervisor;
    this.#log = options.log.child({ unit: options.name });
    this.#onLoaded = options.onLoaded;
    this.#onSettled = options.onSettled;
    this.#onLaunched = options.onLaunched;
    this.#beforeStop = options.beforeStop;
    const { adopted } = options;
    this.#loaded = adopted?.hash;
    this.#launchedAs = adopted?.launch;
    this.#started = adopted?.started;
  }

  get #launched(): string | undefined {
    return this.#launchedAs;
  }

  set #launched(launch: string | undefined) {
    if (this.#launchedAs === launch) return;
    this.#launchedAs = launch;
    this.#onLaunched(this.#name, launch);
  }

  get loaded(): LoadedUnit | undefined {
    const hash = this.#loaded;
    if (hash === undefined) return undefined;
    return { hash, launch: this.#launched, started: this.#started, startedAt: this.#startedAt };
  }

  /** It runs, and will not in a moment. */
  get isLeaving(): boolean {
    return this.#pausing || this.#unloading;
  }

  /**
   * Loads, replaces or unloads. A replaced unit is unloaded first, and loaded by a later call.
   * Resolves to true when the unit was loaded.
   */
  async prepare(target: UnitTarget | undefined): Promise<boolean> {
    if (this.#unloading || this.#loaded === target?.hash) return false;
    if (this.#loaded !== undefined) {
      this.#unload();
      return false;
    }
    if (target === undefined) return false;
    this.#log.info({ hash: target.hash.slice(0, 7) }, "loading");
    await this.#supervisor.load(this.#name, target.content);
    this.#loaded = target.hash;
    this.#onLoaded(this.#name);
    return true;
  }

  /**
   * Starts or stops. `loads` is how many units this machine has loaded so far, and how many others have that
   * it needs: a start that was refused for want of a required unit is tried again when that has grown.
   */
  launch(target: UnitTarget | undefined, loads: number): void {
    if (target === undefined || this.#unloading || this.#loaded !== target.hash) return;
    if (this.#pausing) return;
    const { launch, finished } = target;
    if (launch === undefined) {
      if (this.#refusedAt !== undefined) this.#forgetRefusal();
      if (this.#launched !== undefined) this.#stop();
    } else if (this.#launched === launch) return;
    else if (finished) {
      this.#launched = launch;
      this.#started = "done";
      this.#onLoaded(this.#name);
    } else if (this.#refusedAt !== loads) this.#start(launch, loads);
  }

  #forgetRefusal(): void {
    this.#refusedAt = undefined;
    this.#started = undefined;
    this.#onLoaded(this.#name);
  }

  #start(launch: string, loads: number): void {
    // What became of an earlier launch is no reason to refuse this one.
    if (this.#launched !== undefined) this.#supervisor.resetFailed(this.#name);
    this.#launched = launch;
    this.#refusedAt = undefined;
    this.#started = undefined;
    this.#log.info("starting");
    // Told at once: a unit that is up already, or cannot be started at all, changes no state.
    this.#onLoaded(this.#name);
    this.#starts++;
    const started = this.#supervisor.start(this.#name).finally(() => this.#starts--);
    this.#follow("start", started, (result) => {
      if (this.#launched !== launch) return;
      this.#started = result;
      this.#startedAt = Date.now();
      if (result === "missing" || result === "refused") {
        this.#launched = undefined;
        if (result === "missing") this.#refusedAt = loads;
        this.#onSettled();
      }
      this.#onLoaded(this.#name);
    });
  }

  /**
   * Stops it at once, without telling anybody first: nobody can be reached. The next `launch` starts it again,
   * but for one that has ended before: that launch is over, and may have done its work for good.
   */
  letGo(): void {
    if (this.#isUp()) this.#stop(Promise.resolve());
  }

  /**
   * Stops it in good order, for the next `launch`, or who has started it, to start it again, as after `letGo`. A
   * launch starts also what is down for want of a unit that it needs, or, if `isBound`, because it went down with one.
   */
  pause(isBound: boolean): void {
    if (this.#pausing) return;
    const isDown = this.#launched !== undefined && (this.#started === "dependency" || isBound);
    if (!this.#isUp() && !isDown) return;
    this.#pausing = true;
    this.#stop(this.#beforeStop(this.#name), () => {
      this.#pausing = false;
      this.#onSettled();
    });
  }

  /** Lets the next `launch` start it again if it has ended. */
  relaunch(): void {
    if (this.#launched === undefined || this.#isUp()) return;
    this.#supervisor.resetFailed(this.#name);
    this.#launched = undefined;
    this.#onLoaded(this.#name);
  }

  #isUp(): boolean {
    const { active } = unitStatus(this.#supervisor, this.#name) ?? {};
    const isUp = active !== undefined && active !== "inactive" && active !== "failed";
    return isUp || this.#starts > 0;
  }

  #stop(before = this.#beforeStop(this.#name), then: () => void = () => undefined): void {
    this.#launched = undefined;
    this.#log.info("stopping");
    this.#onLoaded(this.#name);
    const stopped = before.then(() => {
      // Whoever asked for it again meanwhile has it running still.
      return this.#launched === undefined ? this.#supervisor.stop(this.#name) : this.#stay();
    });
    this.#follow("stop", stopped, then);
  }

  #stay(): JobResult {
    this.#onLoaded(this.#name);
    return "canceled";
  }

  #unload(): void {
    this.#unloading = true;
    this.#launched = undefined;
    this.#refusedAt = undefined;
    this.#log.info("unloading");
    const unloaded = this.#beforeStop(this.#name).then(() => this.#supervisor.unload(this.#name));
    unloaded.then(
      () => {
        this.#unloading = false;
        this.#loaded = undefined;
        this.#onLoaded(this.#name);
        this.#onSettled();
      },
      (error: unknown) => {
        // Tried again with the next reconcile, not at once.
        this.#unloading = false;
        this.#log.warn({ reason: messageOf(error) }, "unload failed");
      },
    );
  }

  #follow(what: string, job: Promise<JobResult>, then: (result: JobResult) => void): void {
    job.then(
      (result) => {
        this.#log.info({ result }, `${what} finished`);
        then(result);
      },
      (error: unknown) => {
        this.#log.warn({ reason: messageOf(error) }, `${what} failed`);
        then("failed");
      },
    );
  }
}
