import type { ExecCommand } from "@flotilla/units";
import { adoptSandboxes } from "./adoption/adopt-sandboxes.js";
import { foreignStates } from "./adoption/foreign-state.js";
import { HandoverWriter, readKeptUnits } from "./adoption/handover-state.js";
import type { Clock } from "./clock.js";
import { EmergencyActions } from "./emergency-actions.js";
import { SupervisorError, stillInUse } from "./errors.js";
import { STOPPED_WITH } from "./jobs/relations.js";
import { JobRequests } from "./jobs/requests.js";
import { WARNING } from "./journal/entry.js";
import type { Journal } from "./journal/journal.js";
import { isUp, LoadedUnits } from "./loaded-units.js";
import type { LocalSupervisor, ServiceControl } from "./local-supervisor.js";
import { machineSpecifiers } from "./machine-identity.js";
import type { SupervisorOptions } from "./options.js";
import { Preparer } from "./preparation/preparer.js";
import { Reactions } from "./reactions.js";
import type { ProcessExit } from "./runtime.js";
import { NamespaceGroups } from "./service/namespace-groups.js";
import { ServedConnections } from "./socket/served-connections.js";
import { StatusListeners } from "./status-listeners.js";
import { type KernelTables, kernelTables } from "./table/kernel-table.js";
import { createTriggering } from "./triggering.js";
import type {
  ExecOptions,
  JobOptions,
  JobResult,
  JournalEntry,
  JournalOptions,
  UnitStatus,
} from "./types.js";
import type { Triggering, UnitChange, UnitContext } from "./unit.js";
import { inactiveTimes } from "./unit-change.js";
import { assertUnitName, assertUnitSize, statusOf, type UnitEntry } from "./unit-entry.js";
import { UnitLoader } from "./unit-loader.js";
import { UnitLog } from "./unit-log.js";
import { UnitMutex } from "./unit-mutex.js";
import { waitAtMost } from "./wait-at-most.js";

const SHUTDOWN_TIMEOUT_MS = 120_000;
/** How long a shutdown waits for hooks to release what they hold. */
const RELEASE_TIMEOUT_MS = 5_000;

/** The supervisor, which wires together units, jobs, reactions, the journal and handover. */
export class UnitSupervisor implements LocalSupervisor {
  readonly #options: SupervisorOptions;
  readonly #clock: Clock;
  readonly #journal: Journal;
  readonly #units: LoadedUnits;
  readonly #loader: UnitLoader;
  readonly #jobs: JobRequests;
  readonly #reactions: Reactions;
  readonly #emergencies: EmergencyActions;
  readonly #handover: HandoverWriter;
  readonly #triggering: Triggering;
  readonly #tables: KernelTables;
  readonly #groups: NamespaceGroups;
  readonly #preparer: Preparer;
  readonly #served: ServedConnections;
  readonly #log: UnitLog;
  readonly #listeners = new StatusListeners();
  /** Serializes the loads and unloads of each unit. */
  readonly #mutex = new UnitMutex();
  /** The number of loads in progress. */
  #loads = 0;
  /** Newly loaded definitions may affect units that are already active. */
  #hasNewDefinitions = false;
  #shutdown: Promise<void> | undefined;

  constructor(options: SupervisorOptions, clock: Clock, journal: Journal) {
    this.#options = options;
    this.#clock = clock;
    this.#journal = journal;
    const units = new LoadedUnits(options.activeUnits ?? []);
    const handover = new HandoverWriter(options.runtime);
    this.#log = new UnitLog(journal, units);
    const log = (name: string, message: string): void => this.#log.write(name, message);
    const jobs = new JobRequests({
      units,
      handover,
      clock,
      log,
      isEnding: () => this.#shutdown !== undefined,
      mayStart: options.mayStart,
      onEnd: (name, result) => this.#jobEnded(name, result),
    });
    this.#units = units;
    this.#loader = new UnitLoader({
      units,
      handover,
      specifiers: { ...machineSpecifiers(), ...options.specifiers },
      hasHooks: (options.hooks ?? []).length > 0,
      contextOf: (entry) => this.#contextOf(entry),
    });
    this.#handover = handover;
    this.#jobs = jobs;
    this.#preparer = new Preparer(options.hooks ?? [], clock);
    this.#tables = kernelTables(clock);
    this.#groups = new NamespaceGroups((name) => units.dependencies.get(name, "joinsNamespaceOf"));
    this.#served = new ServedConnections({
      load: (name, template) =>
        this.#mutex.take(name, async () => {
          this.#assertRunning();
          const definition = this.#loader.read(name, units.find(template).definition.content);
          this.#loader.take(name, definition, clock.now(), template);
        }),
      unload: async (name) => {
        const entry = units.get(name);
        if (entry && !isUp(entry)) await this.unload(name);
      },
      start: (name, ended) => jobs.submitForUnit("start", name, "incoming connection", { ended }),
      log,
    });
    this.#emergencies = new EmergencyActions(options.onEmergencyAction, log);
    this.#triggering = createTriggering(options, clock, units, jobs, this.#served);
    this.#reactions = new Reactions({
      clock,
      graph: () => units.dependencies,
      activeOf: (name) => units.managed(name)?.active,
      isGone: (name) => units.isGone(name),
      stopsUnneeded: (name) => units.flag(name, "StopWhenUnneeded"),
      hasJob: (name) => jobs.has(name),
      modeOf: (name, key) => units.followerMode(name, key),
      submit: (type, name, why, mode) => jobs.submitForUnit(type, name, why, { mode }),
    });
  }

  async load(name: string, content: string): Promise<UnitStatus> {
    assertUnitName(name);
    assertUnitSize(name, content);
    this.#loads += 1;
    try {
      return await this.#mutex.take(name, async () => {
        this.#assertRunning();
        const definition = this.#loader.read(name, content);
        await this.#journal.open(name);
        this.#journal.retain(name, definition.logRetention);
        this.#assertRunning();
        const before = this.#units.get(name)?.definition.content ?? content;
        this.#hasNewDefinitions ||= before !== content || this.#units.isUpheld(name);
        const isNew = this.#units.get(name) === undefined;
        const entry = this.#loader.take(name, definition, this.#clock.now());
        if (isNew) this.#resumeTriggersOf(name);
        return statusOf(entry);
      });
    } finally {
      this.#loads -= 1;
      // Wait for the whole batch: one unit may need a dependency that another has dropped.
      if (this.#loads === 0 && this.#hasNewDefinitions) this.#applyNewDependencies();
    }
  }

  async unload(name: string): Promise<void> {
    await this.#mutex.take(name, async () => {
      const entry = this.#units.get(name);
      if (!entry || entry.isImplied) return;
      await this.#jobs.stopWithRetry(entry);
      // A caller that sees the unload succeed may mount the same disk elsewhere.
      if (/\.(?:mount|swap)$/.test(name) && isUp(entry) && !this.#shutdown) throw stillInUse(name);
      await entry.managed?.dispose();
      this.#units.delete(name);
      for (const device of this.#loader.settleDevices(this.#clock.now())) this.#jobs.forget(device);
      this.#handover.forget(name);
      this.#reactions.forget(name);
      this.#jobs.forget(name);
      await this.#journal.close(name);
    });
  }

  async start(name: string, options?: JobOptions): Promise<JobResult> {
    this.#startable(name);
    this.#units.assertManual(name, "RefuseManualStart");
    return this.#jobs.submit("start", name, options);
  }

  pendingStart(name: string): Promise<JobResult> | undefined {
    return this.#jobs.pendingStart(name);
  }

  async stop(name: string, options?: JobOptions): Promise<JobResult> {
    if (!this.#units.find(name).managed) return "done";
    this.#units.assertManual(name, "RefuseManualStop");
    return this.#jobs.submit("stop", name, options);
  }

  async restart(name: string, options?: JobOptions): Promise<JobResult> {
    this.#startable(name);
    this.#units.assertManual(name, "RefuseManualStart");
    this.#units.assertManual(name, "RefuseManualStop");
    return this.#jobs.submit("restart", name, options);
  }

  async reload(name: string, options?: JobOptions): Promise<JobResult> {
    this.#startable(name);
    return this.#jobs.submit("reload", name, options);
  }

  async isolate(name: string, options?: { readonly signal?: AbortSignal }): Promise<JobResult> {
    return this.start(name, { ...options, mode: "isolate" });
  }

  resetFailed(name: string): void {
    this.#units.find(name).managed?.resetFailed();
  }

  async status(name: string): Promise<UnitStatus | undefined> {
    const entry = this.#units.get(name);
    if (!entry) return undefined;
    return { ...statusOf(entry), ...(await entry.managed?.usage()) };
  }

  async exec(
    name: string,
    command: ExecCommand,
    options: ExecOptions,
  ): Promise<ProcessExit | undefined> {
    return this.#units.get(name)?.managed?.exec?.(command, options);
  }

  control(name: string): ServiceControl | undefined {
    return this.#units.get(name)?.managed?.control;
  }

  reportUnhealthy(
    name: string,
    failure: { readonly reason: string; readonly restarts: boolean },
  ): void {
    const entry = this.#units.get(name);
    if (!entry) return;
    const { reason } = failure;
    const restarts = (entry.healthFailure?.restarts ?? 0) + (failure.restarts ? 1 : 0);
    entry.healthFailure = { reason, at: this.#clock.now(), restarts };
    this.#log.write(name, `Unhealthy${failure.restarts ? ", restarting" : ""}: ${reason}`, WARNING);
  }

  content(name: string): string | undefined {
    return this.#units.get(name)?.definition.content;
  }

  stopsWith(name: string): readonly string[] {
    const graph = this.#units.dependencies;
    const others = new Set(STOPPED_WITH.flatMap((relation) => [...graph.get(name, relation)]));
    return [...others].filter((other) => this.#units.get(other) !== undefined);
  }

  list(): readonly UnitStatus[] {
    return this.#units
      .all()
      .filter(({ isImplied }) => !isImplied)
      .map(statusOf);
  }

  peek(name: string): UnitStatus | undefined {
    const entry = this.#units.get(name);
    return entry && !entry.isImplied ? statusOf(entry) : undefined;
  }

  journal(name: string, options?: JournalOptions): AsyncIterable<JournalEntry> {
    assertUnitName(name);
    return this.#journal.read(name, options, (ms) => this.#options.runtime.pace?.(ms));
  }

  journalBatches(name: string, options?: JournalOptions): AsyncIterable<readonly JournalEntry[]> {
    assertUnitName(name);
    return this.#journal.readBatches(name, options, (ms) => this.#options.runtime.pace?.(ms));
  }

  unloadedJournals(): Promise<string[]> {
    return this.#journal.closedUnits();
  }

  onChange(listener: (status: UnitStatus) => void): () => void {
    return this.#listeners.add(listener);
  }

  shutdown(): Promise<void> {
    this.#shutdown ??= this.#stopAll();
    return this.#shutdown;
  }

  detach(): Promise<void> {
    if (!this.#options.runtime.note) return this.shutdown();
    this.#shutdown ??= this.#releaseUnits();
    return this.#shutdown;
  }

  /** Adopts an earlier supervisor's units and jobs. Call it once, before anything else. */
  async adopt(): Promise<void> {
    const { runtime } = this.#options;
    if (!runtime.remains) return;
    const { units, jobs } = readKeptUnits(runtime.remains);
    const sandboxes = await adoptSandboxes(runtime, units);
    const running = await foreignStates(sandboxes);
    for (const [name, { ofTemplate }] of units) {
      if (ofTemplate === undefined) await this.#journal.open(name);
    }
    for (const [name, kept] of units) {
      const sandbox = sandboxes.get(name);
      this.#loader.adopt(name, kept, sandbox, running.get(name));
      this.#journal.retain(name, this.#units.get(name)?.definition.logRetention);
      if (sandbox) this.#log.write(name, "Adopted from an earlier supervisor.");
    }
    this.#jobs.restore(jobs);
    for (const { unit, insists = false } of jobs) {
      const entry = this.#units.get(unit);
      if (entry?.managed?.active === "inactive") entry.awaitsRestart = insists;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.shutdown();
  }

  // ── units ─────────────────────────────────────────────────────────────────────────────────────

  #contextOf(entry: UnitEntry): UnitContext {
    return {
      runtime: this.#options.runtime,
      clock: this.#clock,
      log: (line) => this.#log.append(entry, line, [line.message]),
      logLines: (origin, messages) => this.#log.append(entry, origin, messages),
      roomInLog: () => this.#log.room(entry),
      onChange: (change) => this.#changed(entry, change),
      onBegin: (change) => this.#log.begins(entry, change),
      onRestart: () => this.#restart(entry.name),
      willStop: () => this.#jobs.willStop(entry.name),
      willStart: () => this.#jobs.willStart(entry.name),
      whenNoJobs: (run) => this.#jobs.whenNone(run),
      onSavedState: (saved) => this.#handover.state(entry.name, saved),
      environment: this.#options.environment ?? {},
      machineEnvironment: this.#options.machineEnvironment,
      triggering: this.#triggering,
      tables: this.#tables,
      groups: this.#groups,
      preparer: this.#preparer,
      slicesAround: (inside) => this.#units.slicesAround(inside),
    };
  }

  /** Called when RestartSec= has elapsed. */
  #restart(name: string): void {
    // Do not restart a unit whose stop job is waiting for other units.
    if (this.#jobs.willStop(name))
      this.#log.write(name, "Not restarting: the unit is about to stop.");
    else this.#jobs.submitForUnit("restart", name, "Restart=");
  }

  #startable(name: string): void {
    this.#assertRunning();
    const { refusal } = this.#units.find(name).definition;
    if (refusal) throw refusal;
  }

  /** Applies new dependencies to active units, as `systemctl daemon-reload` does. */
  #applyNewDependencies(): void {
    this.#hasNewDefinitions = false;
    for (const { name, managed } of this.#units.all()) {
      if (managed?.active === "active") this.#reactions.enforceConstraints(name);
    }
  }

  #assertRunning(): void {
    if (this.#shutdown) throw new SupervisorError("stopped", "The supervisor is shutting down");
  }

  // ── events ─────────────────────────────────────────────────────────────────────────────────────

  #changed(entry: UnitEntry, change: UnitChange): void {
    this.#log.changed(entry, change);
    entry.times = { ...entry.times, ...inactiveTimes(change, this.#clock.steady()) };
    entry.awaitsRestart = change.after === "inactive" && this.#jobs.isAutoRestarting(entry.name);
    if (!entry.isImplied) this.#listeners.notify(statusOf(entry));
    const expected = this.#jobs.notify(change);
    this.#reactions.notify(change, expected);
    for (const unit of this.#units.triggersOf(entry.name)) unit.triggeredChanged(change);
    const { settings } = entry.definition;
    if (settings && !this.#shutdown) this.#emergencies.notify(change, statusOf(entry), settings);
    if (entry.ofTemplate !== undefined && !isUp(entry) && !change.willRestart) {
      this.#served.ended(entry.name);
    }
  }

  /** A socket or path unit stays `running` if its service is unloaded, and must notice its return. */
  #resumeTriggersOf(name: string): void {
    const running = this.#units.triggers().filter(({ state }) => state.sub === "running");
    for (const unit of running) if (unit.triggers === name) unit.checkTriggered();
  }

  /** Tells listeners that a unit stays down, because the job of its automatic restart is gone. */
  #withdrawRestart(name: string): void {
    const entry = this.#units.get(name);
    if (!entry?.awaitsRestart) return;
    entry.awaitsRestart = false;
    this.#listeners.notify(statusOf(entry));
  }

  #jobEnded(name: string, result: JobResult): void {
    this.#withdrawRestart(name);
    this.#reactions.jobEnded(name, result);
    const settings = this.#units.get(name)?.definition.settings;
    if (settings && !this.#shutdown) this.#emergencies.jobEnded(name, result, settings);
    // Deferred, so that the state change that ended the job is reported first.
    const triggers = this.#units.triggersOf(name);
    if (triggers.length > 0) {
      queueMicrotask(() => {
        for (const unit of triggers) unit.checkTriggered();
      });
    }
  }

  async #stopAll(): Promise<void> {
    // Yield, so that the caller sets `#shutdown` before the work begins.
    await Promise.resolve();
    this.#reactions.stop();
    const ms = this.#options.shutdownTimeoutMs ?? SHUTDOWN_TIMEOUT_MS;
    await waitAtMost(this.#jobs.stopAll(), ms, this.#clock);
    this.#jobs.cancelAll();
    await Promise.allSettled(this.#units.all().map(({ managed }) => managed?.dispose()));
    await waitAtMost(this.#preparer.finished(), RELEASE_TIMEOUT_MS, this.#clock);
    await this.#journal.closeAll();
    this.#listeners.clear();
    await this.#options.runtime[Symbol.asyncDispose]();
  }

  async #releaseUnits(): Promise<void> {
    await Promise.resolve();
    this.#reactions.stop();
    this.#jobs.abandon();
    await Promise.allSettled(this.#units.all().map(({ managed }) => managed?.abandon()));
    await this.#journal.closeAll();
    this.#listeners.clear();
    await this.#options.runtime.detach?.();
  }
}
