import { parseUnitName, type UnitModel } from "@flotilla/units";
import { backgroundTask } from "../../background-task.js";
import { PassLoop } from "../../pass-loop.js";
import {
  type DependentsOptions,
  withDependents,
  withStarters,
} from "../../state/ordering/dependencies.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { hashOfLaunch, isBatch, launchOf, servedBy, triggeredBy } from "../../state/runs/launch.js";
import { unitHash } from "../../state/writes/registry.js";
import type { LaunchMemory } from "../host/unit-host.js";
import { leftOutOffline } from "../offline/offline-plan.js";
import type { MachinePresence } from "../presence/machine-presence.js";
import type { GroupJobs } from "../runs/group-jobs.js";
import { resetJobLimits } from "../starts/job-limits.js";
import { StartWaits, type StartWaitsOptions } from "../starts/start-waits.js";
import { ConnectionTemplates, type NeededTemplate } from "./connection-templates.js";
import type { LoadFailure } from "./load-attempts.js";
import { pauseDependents } from "./pause-dependents.js";
import { UnitRetries, type UnitRetriesOptions } from "./unit-retries.js";
import { type TargetSources, unitTargets } from "./unit-targets.js";
import { type LoadedUnit, type UnitTarget, UnitWorker } from "./unit-worker.js";

export interface AgentOptions extends TargetSources, StartWaitsOptions, UnitRetriesOptions {
  readonly presence: MachinePresence;
  /** The launch that each unit was started for, including starts by the previous flotillad. */
  readonly launches: LaunchMemory;
  readonly groupJobs?: Pick<GroupJobs, "resumption" | "resume">;
  /**
   * Whether this machine's claim on the unit is stored, so that no other machine gets the unit. See
   * `StatePublisher`.
   */
  readonly hasClaimed: (name: string) => boolean;
  /** Called before a unit is stopped; the stop waits for it. */
  readonly beforeStop: (name: string) => Promise<void>;
  /** Called when a unit is loaded or unloaded. */
  readonly onLoaded: (name: string) => void;
  /** Called when a unit cannot be loaded, and when such a unit leaves. */
  readonly onLoadFailure?: (name: string) => void;
  /** Pause between reconciles when nothing changes, milliseconds. */
  readonly intervalMs: number;
}

/**
 * The fraction of the machine's TTL reserved for stopping WhenCutOff=stop units before other
 * machines may start them.
 */
const STOPPING = 1 / 3;

/**
 * Runs the units that are scheduled to this machine. It acts only on a view that is newer than its
 * registration, because units may have moved while the machine was away. While the store is
 * unreachable, nothing is started and only WhenCutOff=stop units are stopped. The exception is a
 * daemon that started without a quorum: it starts the units of the saved view.
 */
export class Agent implements AsyncDisposable {
  readonly #options: AgentOptions;
  readonly #workers = new Map<string, UnitWorker>();
  readonly #templates: ConnectionTemplates;
  readonly #waits: StartWaits;
  readonly #retries: UnitRetries;
  readonly #stopListening: readonly (() => void)[];
  readonly #loop: PassLoop;
  /** The last pass left a start pending, so a change on any machine may matter. */
  #isWaiting = true;
  /** The last pass could not load a unit or a template. */
  #hasFailed = false;
  /** The lease of the registration after which the view was last refreshed. */
  #currentFor: bigint | undefined;
  /** Units loaded since the start. */
  #loads = 0;
  /** Fires when heartbeats have failed for too long. Undefined while the machine is partitioned. */
  #cutOff: NodeJS.Timeout | undefined;
  #leftOut: ReadonlyMap<string, string> = new Map();

  constructor(options: AgentOptions) {
    this.#options = options;
    const { intervalMs, log, view, supervisor, machineId } = options;
    this.#loop = new PassLoop({
      task: "reconcile this machine's units",
      pass: () => this.#reconcile(),
      intervalMs,
      log,
      paced: true,
      rest: { when: () => this.#isSettled(), until: [view, supervisor] },
    });
    this.#stopListening = [
      view.onChange((concerned) => {
        if (this.#isWaiting || concerned.has(machineId)) this.#loop.wake();
      }),
      options.presence.onBeat(() => this.#heard()),
    ];
    options.presence.onRegistered(() => this.#loop.wake());
    this.#templates = new ConnectionTemplates(options.supervisor, () => this.wake());
    this.#waits = new StartWaits(options, this.#workers, this.#templates);
    this.#retries = new UnitRetries(options, () => this.wake());
    this.#adopt();
    this.#heard();
  }

  /** Adopts the supervisor's existing units. They keep running unless the desired state differs. */
  #adopt(): void {
    const { supervisor, launches, log } = this.#options;
    for (const { name, ofTemplate } of supervisor.list()) {
      const content = supervisor.content(name);
      const isServed = ofTemplate !== undefined || name.includes("@.");
      if (content === undefined || isServed) continue;
      const hash = unitHash(content);
      const remembered = launches.get(name);
      const launched = hashOfLaunch(remembered?.launch ?? "") === hash ? remembered : undefined;
      this.#workers.set(name, this.#worker(name, { hash, launch: undefined, ...launched }));
      log.info({ unit: name, launched: launched !== undefined }, "adopted");
    }
  }

  #worker(name: string, adopted?: LoadedUnit): UnitWorker {
    const { supervisor, log, launches, beforeStop, runs, groupJobs } = this.#options;
    return new UnitWorker({
      name,
      supervisor,
      log,
      adopted,
      onLoaded: (unit) => this.#onLoaded(unit),
      onLoadFailure: this.#options.onLoadFailure,
      beforeStart: (unit) => resetJobLimits(unit, supervisor, (one) => this.#modelHere(one)),
      beforeResume: (unit, launch) => groupJobs?.resume(unit, launch) ?? { skip: [] },
      beforeStop,
      onLaunched: (unit, launched) => launches.set(unit, launched),
      onRestored: (unit, launch, exit) => runs?.restore(unit, launch, exit),
      onSettled: () => this.#loop.wake(),
    });
  }

  #onLoaded(name: string): void {
    const { failures, onLoaded } = this.#options;
    // A new file or start must not be judged by the preparations of an earlier one.
    if (this.loadedUnit(name)?.started === undefined) failures?.forget(name);
    onLoaded(name);
  }

  /** Schedules a reconcile. */
  wake(): void {
    this.#loop.wake();
  }

  /** Has the next periodic reconcile take place, even if the last one has found nothing to do. */
  resume(): void {
    this.#loop.resume();
  }

  /** Restarts those of the named units that should be running but have exited. */
  relaunch(names: readonly string[]): void {
    for (const name of names) this.#workers.get(name)?.relaunch();
    this.wake();
  }

  /** The units that were not started from the saved view, each with the reason. */
  get leftOut(): ReadonlyMap<string, string> {
    return this.#leftOut;
  }

  /** Returns the unit's local state, or undefined if it is not loaded. */
  loadedUnit(name: string): LoadedUnit | undefined {
    return this.#workers.get(name)?.loaded;
  }

  /** Returns the jobs that a unit's start leaves out. There are none unless it only resumes. */
  skippedWith(name: string): readonly string[] {
    const { view, groupJobs } = this.#options;
    const worker = this.#workers.get(name);
    const launch = launchOf(view, name, worker?.loaded?.hash);
    if (launch === undefined || !worker?.mayResume) return [];
    return groupJobs?.resumption(name, launch).skip ?? [];
  }

  /** Returns why a unit's file cannot be loaded, if that is so. */
  loadFailureOf(name: string): LoadFailure | undefined {
    return this.#workers.get(name)?.loadFailure;
  }

  /**
   * Whether a unit may start, whatever triggers the start. This machine must have claimed the unit,
   * now or when the agent launched it. A WhenCutOff=stop unit also needs enough time left on the
   * lease.
   */
  mayStart(name: string): boolean {
    const { hasClaimed, view, models, machineId } = this.#options;
    // A per-connection service follows its socket.
    const socket = this.#workers.has(name) ? undefined : this.#socketFor(name);
    if (socket !== undefined) return this.mayStart(socket);
    const isLaunched = this.#workers.get(name)?.loaded?.launch !== undefined;
    const isOffline = view.isSaved && this.#workers.has(name) && !this.#leftOut.has(name);
    if (!isLaunched && !isOffline && !hasClaimed(name)) return false;
    if (this.#waits.holdsRestart(name)) return false;
    if (this.#leftMs > 0) return true;
    const file = fileOn(view, name, machineId);
    return (file && models.get(name, file).model)?.flotilla.whenCutOff !== "stop";
  }

  /** Finds the local Accept=yes socket that a template instance serves. */
  #socketFor(service: string): string | undefined {
    const { template } = parseUnitName(service);
    if (template === undefined) return undefined;
    return this.#modelsHere().find((model) => servedBy(model) === template)?.name.name;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const stop of this.#stopListening) stop();
    clearTimeout(this.#cutOff);
    await this.#loop[Symbol.asyncDispose]();
  }

  #heard(): void {
    if (this.#cutOff === undefined) this.#loop.wake();
    clearTimeout(this.#cutOff);
    this.#cutOff = setTimeout(() => this.#letGo(), Math.max(0, this.#leftMs));
  }

  /**
   * Milliseconds left in which units may start. The end of the lease is reserved for stopping them.
   */
  get #leftMs(): number {
    const { presence } = this.#options;
    return presence.validMs - presence.ttlSeconds * 1_000 * STOPPING;
  }

  /**
   * Stops the units that may soon start elsewhere and must never run twice. Units that stop too
   * slowly are killed: see unit-host.ts.
   */
  #letGo(): void {
    this.#cutOff = undefined;
    // Also stop sockets, paths and upholding units, which would restart the unit until it fails.
    const leaving = this.#withDependents({
      isFirst: ({ flotilla }) => flotilla.whenCutOff === "stop",
      alsoNeeds: (model) => [...model.unit.upholds, triggeredBy(model) ?? []].flat(),
    });
    for (const name of leaving) this.#workers.get(name)?.letGo();
    for (const model of this.#modelsHere()) {
      const template = leaving.has(model.name.name) ? servedBy(model) : undefined;
      if (template !== undefined) void this.#templates.end(template);
    }
  }

  #withDependents(options: Omit<DependentsOptions, "here" | "stopsWith">): ReadonlySet<string> {
    const { supervisor } = this.#options;
    const here = this.#modelsHere();
    return withDependents({ ...options, here, stopsWith: (name) => supervisor.stopsWith(name) });
  }

  #modelsHere(): readonly UnitModel[] {
    return [...this.#workers.keys()].flatMap((name) => this.#modelHere(name) ?? []);
  }

  /** Returns undefined for a unit that this machine does not have. */
  #modelHere(name: string): UnitModel | undefined {
    const { view, models, machineId } = this.#options;
    const file = this.#workers.has(name) ? fileOn(view, name, machineId) : undefined;
    return file && models.get(name, file).model;
  }

  /**
   * Returns the unstarted units that this machine has not claimed yet, and the `outdated` ones, plus every
   * unit that would start one of them. They wait only for claims and files, never for each other's start.
   */
  #unclaimed(outdated: readonly string[]): ReadonlySet<string> {
    const names = new Set(outdated);
    for (const [name, { loaded }] of this.#workers) {
      const isNext = loaded !== undefined && loaded.launch === undefined;
      if (isNext && !this.#options.hasClaimed(name)) names.add(name);
    }
    return names.size === 0 ? names : withStarters(names, this.#modelsHere());
  }

  /** Returns the units whose start a pause in progress would cancel, because they stop with that unit. */
  #behindPauses(): ReadonlySet<string> {
    if (![...this.#workers.values()].some(({ isPausing }) => isPausing)) return new Set();
    return this.#withDependents({
      isFirst: ({ name }) => this.#workers.get(name.name)?.isPausing === true,
    });
  }

  async #reconcile(): Promise<void> {
    const { view, presence } = this.#options;
    const lease = presence.lease;
    this.#isWaiting = true;
    this.#hasFailed = false;
    if (lease === undefined) return view.isSaved ? this.#startOffline() : undefined;
    if (this.#currentFor !== lease) {
      await view.refresh({ signal: AbortSignal.timeout(presence.ttlSeconds * 1_000) });
      this.#currentFor = lease;
      this.#waits.noteRegistration();
    }
    if (!this.#mayAct(lease)) return;
    const targets = unitTargets(this.#options, this.#workers);
    for (const name of targets.keys()) {
      if (!this.#workers.has(name)) this.#workers.set(name, this.#worker(name));
    }
    const paused = pauseDependents(this.#options, this.#workers, targets, (options) =>
      this.#withDependents(options),
    );
    const lacksFile = (name: string): boolean =>
      this.#workers.get(name)?.loaded?.hash !== targets.get(name)?.hash;
    const replaced = [...targets.keys()].filter((name) => {
      const { loaded, isLeaving } = this.#workers.get(name) ?? {};
      return (loaded !== undefined || isLeaving) && lacksFile(name);
    });
    await this.#settleTemplates(targets);
    await this.#prepare(targets);
    if (!this.#mayAct(lease)) return;
    // A start that a socket, a path or a target asks for would be lost with the earlier file.
    const unclaimed = this.#unclaimed(replaced.filter(lacksFile));
    const behindPauses = this.#behindPauses();
    const knowsHost = this.#refreshHostUnits(targets);
    const loads = this.#loads + (this.#options.hostUnits?.activations ?? 0);
    let isWaiting = false;
    for (const [name, worker] of socketsFirst(this.#workers)) {
      const target = targets.get(name);
      this.#retries.review(name, worker, target);
      const isUnknown = worker.loaded?.launch === undefined && unclaimed.has(name);
      if (!knowsHost && startsNext(worker, target)) continue;
      const isPaused = paused.has(name) || (behindPauses.has(name) && startsNext(worker, target));
      const waits = isPaused || isUnknown || this.#waits.awaitsOthers(name, worker, targets);
      if (!waits) worker.launch(target, loads + this.#waits.neededElsewhere(name, worker));
      // A claim depends on no other unit, and wakes the agent itself.
      isWaiting ||= !isUnknown && startsNext(worker, target);
    }
    this.#isWaiting = isWaiting;
    this.#waits.keepOnly(targets);
    this.#retries.keepOnly(targets);
    for (const [name, worker] of this.#workers) {
      if (worker.loaded === undefined && !targets.has(name)) this.#workers.delete(name);
    }
  }

  /** Tells whether only a change of the view, or of a unit's state or health, can bring work. */
  #isSettled(): boolean {
    if (this.#isWaiting || this.#hasFailed || this.#options.hostUnits?.isInUse) return false;
    // Nothing announces that an unload has failed.
    return ![...this.#workers.values()].some(({ isLeaving }) => isLeaving);
  }

  /** Starts the units of the saved view. Adopted units are neither replaced nor unloaded. */
  async #startOffline(): Promise<void> {
    const { view, models, machineId, hostUnits, log } = this.#options;
    const targets = unitTargets(this.#options, this.#workers);
    const here = [...targets].flatMap(([name, file]) => models.get(name, file).model ?? []);
    // The job that a unit needs may have done its work already.
    const pending = here.filter(({ name }) => !targets.get(name.name)?.finished);
    const leftOut = leftOutOffline(pending, view, machineId);
    for (const [unit, reason] of leftOut) {
      if (!this.#leftOut.has(unit)) log.warn({ unit, reason }, "not starting without a quorum");
      targets.delete(unit);
    }
    this.#leftOut = leftOut;
    const awaitable = here.filter((model) => isBatch(model) || targets.has(model.name.name));
    this.#waits.awaitable = awaitable.map(({ name }) => name.name);
    for (const name of targets.keys()) {
      if (!this.#workers.has(name)) this.#workers.set(name, this.#worker(name));
    }
    const unloaded = [...this.#workers].filter(([, { loaded }]) => loaded === undefined);
    await this.#settleTemplates(targets);
    await this.#prepare(targets, unloaded);
    if (!view.isSaved || !this.#refreshHostUnits(targets)) return;
    const loads = this.#loads + (hostUnits?.activations ?? 0);
    for (const [name, worker] of socketsFirst(this.#workers)) {
      if (!this.#waits.awaitsOthers(name, worker, targets)) worker.launch(targets.get(name), loads);
    }
  }

  /** Returns whether the state of the host's units is recent enough to start a unit on. */
  #refreshHostUnits(targets: ReadonlyMap<string, UnitTarget>): boolean {
    const isUrgent = [...this.#workers].some(([name, worker]) =>
      startsNext(worker, targets.get(name)),
    );
    return this.#options.hostUnits?.refresh(() => this.#modelsHere(), isUrgent) ?? true;
  }

  /**
   * Whether the machine is still registered. It must not act if the cluster may consider it dead:
   * the process may have been suspended since the view was read (SIGSTOP, a sleeping laptop), or
   * the view may show that the machine's record expired with its lease.
   */
  #mayAct(lease: bigint): boolean {
    const { view, presence, machineId } = this.#options;
    const heard = presence.lease === lease && this.#leftMs > 0;
    return heard && view.machines.has(machineId);
  }

  /**
   * Loads connection templates before their sockets start, and keeps them until the sockets are
   * unloaded.
   */
  async #settleTemplates(targets: ReadonlyMap<string, UnitTarget>): Promise<void> {
    const { view, models, machineId, log } = this.#options;
    const needed = new Map<string, NeededTemplate>();
    for (const [name, target] of targets) {
      const model = name.endsWith(".socket") ? models.get(name, target).model : undefined;
      const template = model && servedBy(model);
      const file = template && fileOn(view, template, machineId);
      if (template && file) needed.set(template, file);
    }
    const task = backgroundTask(log, "load the templates of sockets");
    try {
      await this.#templates.settle(needed);
      task.succeeded();
    } catch (error) {
      this.#hasFailed = true;
      task.failed(error);
    }
  }

  /** Prepares all workers concurrently. A later reconcile retries those that fail. */
  async #prepare(
    targets: ReadonlyMap<string, UnitTarget>,
    workers: readonly (readonly [string, UnitWorker])[] = [...this.#workers],
  ): Promise<void> {
    await Promise.all(
      workers.map(async ([name, worker]) => {
        if (await worker.prepare(targets.get(name))) this.#loads++;
        this.#hasFailed ||= (worker.loadFailure ?? worker.loaded?.unloadFailure) !== undefined;
      }),
    );
  }
}

/** Whether the worker has yet to start the launch that is wanted. */
function startsNext({ loaded }: UnitWorker, target: UnitTarget | undefined): boolean {
  return target?.launch !== undefined && !target.finished && loaded?.launch !== target.launch;
}

/**
 * Sorts sockets first: a service that starts with its socket inherits it only if it is already
 * open.
 */
function socketsFirst<T>(units: Iterable<readonly [string, T]>): (readonly [string, T])[] {
  const isSocket = ([name]: readonly [string, T]): boolean => name.endsWith(".socket");
  return [...units].sort((a, b) => Number(isSocket(b)) - Number(isSocket(a)));
}
