import { messageOf } from "@flotilla/internal";
import type { JobResult, LocalSupervisor } from "@flotilla/supervisor";
import type { Closer } from "../closers.js";
import type { StateRecord } from "../state/records.js";
import { fileOn } from "../state/rollouts/file-on.js";
import { MachineEndpoints } from "./discovery/machine-endpoints.js";
import type { ServiceRegistrar } from "./discovery/service-registrar.js";
import type { ProbeLog } from "./health/probe-log.js";
import { UnitHealth } from "./health/unit-health.js";
import { survivesDaemon } from "./host/survivors.js";
import { UnitFiles } from "./host/unit-files.js";
import type { UnitFences } from "./host/unit-host.js";
import { staysDown, unitStatus } from "./host/unit-status.js";
import { HANDOVER_SECONDS } from "./presence/handover.js";
import { Agent } from "./reconcile/agent.js";
import { GroupJobs } from "./runs/group-jobs.js";
import { untilRecorded } from "./runs/recorded-start.js";
import { RunRecorder } from "./runs/run-recorder.js";
import { Sidekicks } from "./starts/sidekicks.js";
import type { Lifetime } from "./status/creation-log.js";
import { UnitStates } from "./status/unit-states.js";
import { SuccessorPreparer } from "./stops/successor-preparer.js";
import { UnitStops } from "./stops/unit-stops.js";
import type { LeavingUnits } from "./traffic/leaving-units.js";
import { Outages } from "./traffic/outages.js";
import type { ServingUnits } from "./traffic/serving-units.js";
import type { SuccessorPorts } from "./traffic/successor-ports.js";
import { UnitTraffic, watchSuccessorPorts } from "./traffic/unit-traffic.js";
import type { MachineUnitsOptions, Supervision, UnitContext } from "./unit-context.js";

/** The interval between the agent's passes while it has work that no event announces. */
const AGENT_INTERVAL_MS = 2_000;

/**
 * Connects the components around this machine's supervisor. Each one uses only those above it:
 *
 * - `runs`, `groupJobs` and `health` observe the units.
 * - `traffic` decides which of them get connections.
 * - `stops` prepares every planned stop.
 * - `agent` loads, starts and stops units, as the cluster's records say.
 * - `states` writes their states to the store.
 *
 * A component that needs one further down calls back into this class, mostly to report a change.
 */
export class MachineUnits {
  readonly supervisor: LocalSupervisor;
  readonly serving: ServingUnits;
  readonly leaving: LeavingUnits;
  readonly successorPorts: SuccessorPorts;
  readonly fences: UnitFences;
  /** This machine's records in discovery. */
  readonly endpoints: MachineEndpoints;
  readonly #context: UnitContext;
  readonly #runs: RunRecorder;
  readonly #groupJobs: GroupJobs;
  readonly #health: UnitHealth;
  readonly #traffic: UnitTraffic;
  readonly #outages: Outages;
  readonly #stops: UnitStops;
  readonly #successors: SuccessorPreparer;
  readonly #sidekicks: Sidekicks;
  readonly #agent: Agent;
  readonly #states: UnitStates;
  readonly #registrar: ServiceRegistrar;

  /** The supervisor notifies the components in the order in which they are created here. */
  constructor(options: MachineUnitsOptions, supervision: Supervision) {
    const { directory, store, view, models, presence, log } = options;
    const { host, runLog, startGate } = supervision;
    const { supervisor } = host;
    const { machineId } = directory;
    const files = new UnitFiles(view, models, machineId, supervisor);
    const context: UnitContext = {
      ...options,
      ...supervision,
      machineId,
      supervisor,
      files,
      loadedUnit: (name) => this.#agent.loadedUnit(name),
    };
    this.supervisor = supervisor;
    this.fences = host.fences;
    this.#context = context;

    // Observe the units.
    this.#runs = new RunRecorder({
      runs: runLog,
      machineId,
      view,
      supervisor,
      launchOf: (name) => context.loadedUnit(name)?.launch,
      parsed: (name) => files.loaded(name),
    });
    this.#groupJobs = new GroupJobs(context, (name) => this.#states.publisher.changed(name));
    this.successorPorts = watchSuccessorPorts(context, {
      isHealthy: (name) => this.#health.isHealthy(name),
      onChange: (name) => {
        this.#report(name);
        const pod = this.#health.pods.podOf(name);
        if (pod !== undefined) this.#report(pod);
      },
    });
    this.#health = new UnitHealth(context, {
      runs: this.#runs,
      onChange: (name) => {
        this.#report(name);
        this.#agent.resume();
      },
      onStreakChange: (name) => this.#states.publisher.changed(name),
      onPodStarted: (containers) => this.relaunch(containers),
    });

    // Derive which of them get traffic, and take a unit out of it before it stops.
    this.#traffic = new UnitTraffic(context, {
      health: this.#health,
      successorPorts: this.successorPorts,
      publish: (name) => this.#states.publish(name),
    });
    this.serving = this.#traffic.serving;
    this.leaving = this.#traffic.leaving;
    this.#outages = new Outages(context, {
      health: this.#health,
      onChange: (name) => this.#states.publisher.changed(name),
    });
    this.#stops = this.#createStops();
    this.#successors = new SuccessorPreparer(context);

    // Take over the adopted units, and follow the schedule.
    this.#sidekicks = new Sidekicks({
      supervisor,
      wantedBy: (name) => files.startedBy(name),
      skippedWith: (name) => this.#agent.skippedWith(name),
      log: log.child({ part: "agent" }),
    });
    this.#agent = this.#createAgent();
    this.#runs.observeAll();
    this.#groupJobs.observeAll();

    // Publish the states.
    this.#states = new UnitStates(context, {
      runs: this.#runs,
      health: this.#health,
      traffic: this.#traffic,
      outages: this.#outages,
      loadFailureOf: (name) => this.#agent.loadFailureOf(name),
      onClaimed: () => {
        startGate.lookAgain();
        this.wake();
      },
    });
    this.endpoints = new MachineEndpoints({ store, presence, log });
    this.#repairRecordsAfterReconnects();

    // Let units start, and register those that are ready in discovery.
    presence.onBeat(() => startGate.lookAgain());
    view.onChange(() => startGate.lookAgain());
    startGate.decideBy((name) => this.#agent.mayStart(name));
    this.#registrar = this.#traffic.startDiscovery(this.endpoints);
  }

  /** Has the agent compare the units with the schedule again. */
  wake(): void {
    this.#agent.wake();
  }

  /** Records that a unit is about to start. The start must wait for the result, if there is one. */
  recordStart(name: string): Promise<void> | undefined {
    const own = this.#runs.beforeStart(name) ? [name] : [];
    const changed = [...own, ...this.#groupJobs.beforeStart(name)];
    if (changed.length === 0) return undefined;

    for (const unit of changed) this.#states.publisher.changed(unit);
    return untilRecorded(changed, this.#context);
  }

  /** Restarts those of the named units that should be running but have exited. */
  relaunch(names: readonly string[]): void {
    this.#agent.relaunch(names);
  }

  /** Throws NodeError if a unit serves, and could not start here again. */
  prepareRestart(name: string): Promise<void> {
    return this.#successors.prepareRestart(name);
  }

  /** Restarts a unit. With `mayStartFirst`, a `start-first` service gets an extra instance meanwhile. */
  async restart(
    name: string,
    { mayStartFirst = false }: { readonly mayStartFirst?: boolean } = {},
  ): Promise<JobResult> {
    try {
      return await this.#stops.restart(name, mayStartFirst);
    } finally {
      // The unit is still up if the restart did not happen.
      this.#reportWithPod(name);
    }
  }

  /** Stops a unit that the cluster has not launched, such as one that its socket has started. */
  async stopActivated(name: string): Promise<void> {
    const { view, log } = this.#context;
    const isOnlyLoaded = (): boolean => view.desired.get(name)?.value.state === "loaded";
    const status = unitStatus(this.supervisor, name);
    if (!isOnlyLoaded() || status === undefined || staysDown(status)) return;
    try {
      await this.#stops.beforeStop(name);
      if (isOnlyLoaded()) await this.supervisor.stop(name);
    } catch (error) {
      log.warn({ unit: name, reason: messageOf(error) }, "stop failed");
    }
    this.#reportWithPod(name);
  }

  /** Returns the times and the last exit of a loaded container, also if they cannot be published. */
  containerOf(name: string): StateRecord["container"] {
    return this.#states.observeContainer(unitStatus(this.supervisor, name));
  }

  /** Returns the time in which a unit's container had this file here, if that is known. */
  lifetimeOf(name: string, hash: string): Lifetime | undefined {
    return this.#context.creations.lifetimeOf(name, hash, Date.now());
  }

  /** Returns the latest health checks of a unit. */
  probesOf(name: string): ProbeLog {
    return this.#health.checks.probes(name);
  }

  /** Keeps the units' health as it is until the result is disposed of, because they cannot answer. */
  suspendProbes(names: readonly string[]): Disposable {
    return this.#health.checks.suspend(names);
  }

  /** Returns the units that were not started from the saved view, each with the reason. */
  leftOut(): ReadonlyMap<string, string> {
    return this.#agent.leftOut;
  }

  /** Makes every unit stop with this process, including those that cannot run elsewhere. */
  abandon(): void {
    for (const { name } of this.supervisor.list()) this.#context.host.setSurvivor(name, false);
  }

  /** Resolves once the state of every adopted unit is published. */
  async published(): Promise<void> {
    await Promise.all([this.#states.publisher.settled(), this.#registrar.settled()]);
  }

  /** The steps that stop the units and withdraw their published state. They run in reverse order. */
  get closers(): readonly Closer[] {
    return [
      { what: "discovery", close: () => this.#registrar[Symbol.asyncDispose](), needsStore: true },
      { what: "serving", close: async () => this.serving[Symbol.dispose]() },
      { what: "states", close: () => this.#states.publisher[Symbol.asyncDispose]() },
      { what: "runs", close: () => this.#closeRuns() },
      { what: "units", close: () => this.#context.host.shutdown() },
      { what: "stops", close: async () => this.#stops[Symbol.dispose]() },
      { what: "successors", close: async () => this.#successors[Symbol.dispose]() },
      { what: "outages", close: async () => this.#outages[Symbol.dispose]() },
      { what: "sidekicks", close: async () => this.#sidekicks[Symbol.dispose]() },
      { what: "pods", close: async () => this.#health.pods[Symbol.dispose]() },
      { what: "ports", close: async () => this.successorPorts[Symbol.dispose]() },
      { what: "health", close: async () => this.#health.checks[Symbol.dispose]() },
      { what: "agent", close: () => this.#agent[Symbol.asyncDispose]() },
    ];
  }

  /** Closes, but leaves the units running and their state published, for the next daemon to adopt. */
  async handOver(): Promise<void> {
    this.#health.checks[Symbol.dispose]();
    this.successorPorts[Symbol.dispose]();
    this.#outages[Symbol.dispose]();
    this.#health.pods[Symbol.dispose]();
    this.serving[Symbol.dispose]();
    this.#sidekicks[Symbol.dispose]();
    this.#successors[Symbol.dispose]();
    await this.#agent[Symbol.asyncDispose]();
    await this.#states.publisher[Symbol.asyncDispose]();
    await this.#closeRuns();

    const leaseMs = await this.#moveToHandoverLease();
    await this.#context.host.detach(leaseMs);
    this.#stops[Symbol.dispose]();
  }

  #createStops(): UnitStops {
    const { store, keys, view, presence, saveState, recordData, log } = this.#context;
    const { supervisor, files, machineId, loadedUnit } = this.#context;
    return new UnitStops({
      store,
      keys,
      view,
      presence,
      saveState,
      recordData,
      supervisor,
      files,
      machineId,
      pods: this.#health.pods,
      traffic: this.#traffic,
      isHealthy: (name) => this.#health.isHealthy(name),
      outages: this.#outages,
      loadedHash: (name) => loadedUnit(name)?.hash,
      log: log.child({ part: "agent" }),
    });
  }

  #createAgent(): Agent {
    const { config, view, models, planner, presence, log } = this.#context;
    const { host, hostUnits, machineId } = this.#context;
    return new Agent({
      view,
      presence,
      supervisor: this.supervisor,
      launches: host.launches,
      models,
      planner,
      hostUnits,
      runs: this.#runs,
      groupJobs: this.#groupJobs,
      machineId,
      onLoaded: (name) => this.#afterLoadOrUnload(name),
      onLoadFailure: (name) => this.#states.publisher.changed(name),
      failures: this.#context.failures,
      gaveUp: (name) => {
        const status = unitStatus(this.supervisor, name);
        return status !== undefined && this.#health.needsRetry(status);
      },
      hasClaimed: (name) => this.#states.publisher.hasClaimed(name),
      beforeStop: (name) => this.#stops.beforeStop(name),
      ttlSeconds: config["machine-ttl"],
      graceSeconds: config["restart-grace"],
      intervalMs: AGENT_INTERVAL_MS,
      log: log.child({ part: "agent" }),
    });
  }

  /** Compares the published records with the store whenever the view begins a new watch. */
  #repairRecordsAfterReconnects(): void {
    const { view } = this.#context;
    let knownWatches = view.watches;
    view.onChange(() => {
      if (view.watches === knownWatches) return;
      knownWatches = view.watches;
      this.#states.publisher.reconcile(view.states);
      this.endpoints.verify();
    });
  }

  /** Tells the other components that the agent has loaded, launched, stopped or unloaded a unit. */
  #afterLoadOrUnload(name: string): void {
    const loaded = this.#agent.loadedUnit(name);
    this.#updateSurvivor(name, loaded?.hash);
    this.#sidekicks.refresh(name);
    this.#runs.loaded(name, loaded?.hash);
    this.#groupJobs.loaded(name);

    if (loaded === undefined) this.#health.checks.forget(name);
    else if (loaded.launch === undefined) this.#health.checks.resetRestarts(name);
    this.#reportWithPod(name);
  }

  /** Sets whether a unit outlives a dead daemon. A unit with an outdated file keeps its setting. */
  #updateSurvivor(name: string, loadedHash: string | undefined): void {
    const { view, models, host, files, machineId } = this.#context;
    if (loadedHash === undefined) {
      host.setSurvivor(name, false);
    } else if (loadedHash === fileOn(view, name, machineId)?.hash) {
      const model = files.wanted(name)?.model;
      if (model) host.setSurvivor(name, survivesDaemon(model, view, models));
    }
  }

  /** Publishes a unit's state, and decides again whether it gets traffic. */
  #report(name: string): void {
    this.#states.publisher.changed(name);
    this.#traffic.refresh(name);
  }

  /** Reports a unit, and then its pod, whose state derives from those of its containers. */
  #reportWithPod(name: string): void {
    this.#report(name);
    this.#health.pods.changed(name);
  }

  async #closeRuns(): Promise<void> {
    this.#runs[Symbol.dispose]();
    this.#groupJobs[Symbol.dispose]();
    const { runLog, creations } = this.#context;
    await Promise.all([runLog.synced(), creations.synced()]);
  }

  /** Moves the machine's records to a long lease. Returns the milliseconds that they remain valid. */
  async #moveToHandoverLease(): Promise<number> {
    const { presence, log } = this.#context;
    try {
      const leaseMs = await presence.handOver(HANDOVER_SECONDS, async (lease) => {
        await this.#states.publisher.moveTo(lease);
        await this.#registrar.moveTo(lease);
      });
      log.info(
        { seconds: HANDOVER_SECONDS },
        "leaving units running for the next flotillad to adopt",
      );
      return leaseMs;
    } catch (error) {
      // As after a SIGKILL, the current lease limits how long the units keep running.
      log.warn(
        { reason: messageOf(error) },
        "cannot extend the lease for the handover; units keep running only until it expires",
      );
      return presence.validMs;
    }
  }
}
