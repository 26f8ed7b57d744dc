import { messageOf } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { JobResult, LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { Logger } from "pino";
import type { Closer } from "../closers.js";
import type { DataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";
import type { RegistryKeys } from "../state/keys.js";
import type { ClusterPlanner } from "../state/placement/cluster-planner.js";
import type { StateRecord } from "../state/records.js";
import { fileOn } from "../state/rollouts/file-on.js";
import { formerPortsOf } from "../state/rollouts/replacements.js";
import { launchOf } from "../state/runs/launch.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { unchanged } from "../state/writes/registry.js";
import { endpointOf } from "./discovery/endpoint.js";
import { MachineEndpoints } from "./discovery/machine-endpoints.js";
import { ServiceRegistrar } from "./discovery/service-registrar.js";
import type { FirstStarts } from "./health/first-starts.js";
import { HealthMonitor, type HealthState } from "./health/health-monitor.js";
import { PodMonitor } from "./health/pod-monitor.js";
import { type ProbeLog, publishedStreak } from "./health/probe-log.js";
import { healthSettings } from "./health/settings.js";
import { survivesDaemon } from "./host/survivors.js";
import { UnitFiles } from "./host/unit-files.js";
import type { UnitFences, UnitHost } from "./host/unit-host.js";
import { unitStatus } from "./host/unit-status.js";
import type { MachinePresence } from "./presence/machine-presence.js";
import { Agent } from "./reconcile/agent.js";
import type { RunLog } from "./runs/run-log.js";
import { RunRecorder } from "./runs/run-recorder.js";
import type { HeldStarts } from "./starts/held-starts.js";
import type { HostUnits } from "./starts/host-units.js";
import type { PreparationFailures } from "./starts/preparation-failures.js";
import { Sidekicks } from "./starts/sidekicks.js";
import { completionOf, isDone } from "./status/completion.js";
import { ContainerTimes } from "./status/container-times.js";
import { CrashStreaks } from "./status/crash-streaks.js";
import type { CreationLog, Lifetime } from "./status/creation-log.js";
import { gaveUp } from "./status/gave-up.js";
import { StatePublisher } from "./status/state-publisher.js";
import { UnitStops } from "./stops/unit-stops.js";
import { LeavingUnits, type ProxyDrain } from "./traffic/leaving-units.js";
import { ServingUnits } from "./traffic/serving-units.js";
import { SuccessorPorts } from "./traffic/successor-ports.js";
import { serverOf } from "./traffic/unit-server.js";

/** The parts of the daemon that {@link MachineUnits} uses. */
export interface MachineUnitsOptions {
  readonly config: Config;
  readonly directory: DataDirectory;
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
  /** Registered, unless the view is a saved one. Adopted units run under its lease. */
  readonly presence: MachinePresence;
  /** The proxies besides ingress that must drop a unit before it stops. */
  readonly proxyDrains?: readonly ProxyDrain[];
  /** Saves the view on disk. A unit with data stops only afterwards, because its data may then move. */
  readonly saveState?: () => Promise<void>;
  readonly log: Logger;
}

/** Seconds that a machine stays registered without a flotillad during a handover. */
export const HANDOVER_SECONDS = 60;

/** The interval between the agent's passes while nothing changes. */
const AGENT_INTERVAL_MS = 2_000;

/** The running supervisor, and the parts that had to exist before it. */
export interface Supervision {
  readonly host: UnitHost;
  readonly runLog: RunLog;
  readonly creations: CreationLog;
  readonly heldStarts: HeldStarts;
  readonly failures: PreparationFailures;
  readonly hostUnits: HostUnits;
  readonly firstStarts: FirstStarts;
}

/**
 * Connects the components around this machine's supervisor, which do not know each other.
 *
 * - The agent loads, starts and stops units, as the cluster's records say.
 * - The run recorder, the health monitor and the pod monitor observe them.
 * - The publisher writes their states to the store.
 * - `serving` (container networks), the registrar (discovery) and `leaving` (proxies) decide which of
 *   them get traffic.
 * - `stops` prepares every planned stop.
 */
export class MachineUnits {
  readonly supervisor: LocalSupervisor;
  readonly serving: ServingUnits;
  readonly successorPorts: SuccessorPorts;
  readonly fences: UnitFences;
  readonly #options: MachineUnitsOptions;
  readonly #supervision: Supervision;
  readonly #machineId: string;
  readonly #files: UnitFiles;
  readonly #runs: RunRecorder;
  readonly #health: HealthMonitor;
  readonly #pods: PodMonitor;
  readonly #leaving: LeavingUnits;
  readonly #stops: UnitStops;
  readonly #sidekicks: Sidekicks;
  readonly #agent: Agent;
  readonly #times: ContainerTimes;
  readonly #crashes = new CrashStreaks((name) => this.#publishedState(name));
  readonly #publisher: StatePublisher;
  readonly #registrar: ServiceRegistrar;

  /** The supervisor notifies the components in the order in which they are created here. */
  constructor(options: MachineUnitsOptions, supervision: Supervision) {
    const { directory, store, view, models, presence, log } = options;
    const { host, runLog, heldStarts } = supervision;
    const { supervisor } = host;
    const files = new UnitFiles(view, models, directory.machineId, supervisor);
    this.supervisor = supervisor;
    this.fences = host.fences;
    this.#options = options;
    this.#supervision = supervision;
    this.#machineId = directory.machineId;
    this.#files = files;

    // Observe the units, and derive which of them may get traffic.
    this.#runs = new RunRecorder({
      runs: runLog,
      view,
      supervisor,
      launchOf: (name) => this.#agent.loadedUnit(name)?.launch,
      parsed: (name) => files.loaded(name),
    });
    this.successorPorts = this.#createSuccessorPorts();
    this.#health = this.#createHealthMonitor();
    this.#pods = this.#createPodMonitor();
    this.serving = new ServingUnits({
      supervisor,
      isReady: (name) => this.#isReady(name),
      isRouted: (name) => files.isRouted(name),
      hasIngress: (name) => files.hasIngress(name),
    });
    this.#leaving = this.#createLeavingUnits();
    this.#stops = this.#createStops();

    // Take over the adopted units, and follow the schedule.
    this.#sidekicks = new Sidekicks({
      supervisor,
      wantedBy: (name) => files.startedBy(name),
      log: log.child({ part: "agent" }),
    });
    this.#agent = this.#createAgent();
    this.#runs.observeAll();

    // Publish the states. Times are noted at once, because a run may be over before it is published.
    this.#times = new ContainerTimes({
      isContainer: (name) => files.isContainer(name),
      creations: supervision.creations,
      publishedOf: (name) => this.#publishedState(name),
      now: Date.now,
    });
    supervisor.onChange((status) => this.#observeContainer(status));
    supervisor.onChange((status) => this.#observeCrashes(status));
    this.#publisher = this.#createPublisher();
    if (host.warnings) host.warnings.onChange = (name) => this.#publisher.changed(name);
    const endpoints = new MachineEndpoints({ store, presence, log });
    this.#repairRecordsAfterReconnects(endpoints);

    // Let units start, and register those that are ready in discovery.
    presence.onBeat(() => heldStarts.lookAgain());
    heldStarts.decideBy((name) => this.#agent.mayStart(name));
    this.#registrar = this.#createRegistrar(endpoints);
  }

  /** Has the agent compare the units with the schedule again. */
  wake(): void {
    this.#agent.wake();
  }

  /** Records that a unit is about to start. The start must wait for the result, if there is one. */
  recordStart(name: string): Promise<void> | undefined {
    return this.#runs.beforeStart(name);
  }

  /** Restarts those of the named units that should be running but have exited. */
  relaunch(names: readonly string[]): void {
    this.#agent.relaunch(names);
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
    const { view, log } = this.#options;
    const isOnlyLoaded = (): boolean => view.desired.get(name)?.value.state === "loaded";
    const { active = "inactive" } = unitStatus(this.supervisor, name) ?? {};
    if (!isOnlyLoaded() || active === "inactive" || active === "failed") return;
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
    return this.#observeContainer(unitStatus(this.supervisor, name));
  }

  /** Returns the time in which a unit's container had this file here, if that is known. */
  lifetimeOf(name: string, hash: string): Lifetime | undefined {
    return this.#supervision.creations.lifetimeOf(name, hash, Date.now());
  }

  /** Returns the latest health checks of a unit. */
  probesOf(name: string): ProbeLog {
    return this.#health.probes(name);
  }

  /** Keeps the units' health as it is until the result is disposed of, because they cannot answer. */
  suspendProbes(names: readonly string[]): Disposable {
    return this.#health.suspend(names);
  }

  /** Returns the units that were not started from the saved view, each with the reason. */
  leftOut(): ReadonlyMap<string, string> {
    return this.#agent.leftOut;
  }

  /** Makes every unit stop with this process, including those that cannot run elsewhere. */
  abandon(): void {
    for (const { name } of this.supervisor.list()) this.#supervision.host.setSurvivor(name, false);
  }

  /** Resolves once the state of every adopted unit is published. */
  async published(): Promise<void> {
    await Promise.all([this.#publisher.settled(), this.#registrar.settled()]);
  }

  /** The steps that stop the units and withdraw their published state. They run in reverse order. */
  get closers(): readonly Closer[] {
    return [
      { what: "discovery", close: () => this.#registrar[Symbol.asyncDispose](), needsStore: true },
      { what: "serving", close: async () => this.serving[Symbol.dispose]() },
      { what: "states", close: () => this.#publisher[Symbol.asyncDispose]() },
      { what: "runs", close: () => this.#closeRuns() },
      { what: "units", close: () => this.#supervision.host.shutdown() },
      { what: "stops", close: async () => this.#stops[Symbol.dispose]() },
      { what: "sidekicks", close: async () => this.#sidekicks[Symbol.dispose]() },
      { what: "pods", close: async () => this.#pods[Symbol.dispose]() },
      { what: "ports", close: async () => this.successorPorts[Symbol.dispose]() },
      { what: "health", close: async () => this.#health[Symbol.dispose]() },
      { what: "agent", close: () => this.#agent[Symbol.asyncDispose]() },
    ];
  }

  /** Closes, but leaves the units running and their state published, for the next daemon to adopt. */
  async handOver(): Promise<void> {
    this.#health[Symbol.dispose]();
    this.successorPorts[Symbol.dispose]();
    this.#pods[Symbol.dispose]();
    this.serving[Symbol.dispose]();
    this.#sidekicks[Symbol.dispose]();
    await this.#agent[Symbol.asyncDispose]();
    await this.#publisher[Symbol.asyncDispose]();
    await this.#closeRuns();

    const leaseMs = await this.#moveToHandoverLease();
    await this.#supervision.host.detach(leaseMs);
    this.#stops[Symbol.dispose]();
  }

  #createSuccessorPorts(): SuccessorPorts {
    const { config, view } = this.#options;
    const { supervisor } = this;
    const files = this.#files;
    return new SuccessorPorts({
      supervisor,
      formerPorts: (name) => formerPortsOf(view, name),
      presentPorts: async (name) => (await serverOf(name, { supervisor, files })).ports,
      isHealthy: (name) => this.#isHealthy(name),
      waitMs: config["replacement-wait"] * 1_000,
      onChange: (name) => {
        this.#report(name);
        const pod = this.#pods.podOf(name);
        if (pod !== undefined) this.#report(pod);
      },
    });
  }

  #createHealthMonitor(): HealthMonitor {
    const { config, directory, log } = this.#options;
    const { firstStarts } = this.#supervision;
    return new HealthMonitor({
      supervisor: this.supervisor,
      host: config["public-ip"],
      pipes: directory.commands,
      settingsOf: (name, { healthCheck }) => {
        const declared = this.#files.wanted(name)?.health;
        const startIntervalMs = healthCheck && firstStarts.startIntervalMs(name);
        if (startIntervalMs === undefined) return healthSettings(declared, healthCheck);

        const container = this.#files.loaded(name)?.model?.container;
        const hasOwnInterval = container?.health.intervalMs !== undefined;
        return healthSettings(declared, healthCheck, { startIntervalMs, hasOwnInterval });
      },
      wasHealthy: (name) => this.#publishedState(name)?.health === "healthy",
      onChange: (name) => {
        if (this.#health.state(name) === "healthy") void firstStarts.noteHealthy(name);
        this.#reportWithPod(name);
      },
      onStreakChange: (name) => this.#publisher.changed(name),
      log: log.child({ part: "health" }),
    });
  }

  #createPodMonitor(): PodMonitor {
    const { view, log } = this.#options;
    return new PodMonitor({
      supervisor: this.supervisor,
      loadedUnit: (name) => this.#agent.loadedUnit(name),
      healthOf: (name) => this.#health.state(name),
      isLaunched: (name) => (view.units.has(name) ? launchOf(view, name) !== undefined : undefined),
      gaveUp: (status) => this.#hasGivenUp(status),
      onChange: (pod) => this.#report(pod),
      onStarted: (containers) => this.relaunch(containers),
      log: log.child({ part: "pods" }),
    });
  }

  #createLeavingUnits(): LeavingUnits {
    const { proxyDrains = [] } = this.#options;
    return new LeavingUnits({
      drainOf: (name) => proxyDrains.map((drainOf) => drainOf(name)).find(Boolean),
      isBackend: (name) =>
        this.#files.hasIngress(name) && unitStatus(this.supervisor, name)?.active === "active",
      publish: (name) => {
        this.#publisher.changed(name);
        return this.#publisher.settled();
      },
    });
  }

  #createStops(): UnitStops {
    const { store, keys, view, presence, saveState, log } = this.#options;
    return new UnitStops({
      store,
      keys,
      view,
      presence,
      saveState,
      supervisor: this.supervisor,
      files: this.#files,
      pods: this.#pods,
      machineId: this.#machineId,
      isHealthy: (name) => this.#isHealthy(name),
      loadedHash: (name) => this.#agent.loadedUnit(name)?.hash,
      pause: (name) => this.serving.pause(name),
      withdraw: (name) =>
        Promise.all([
          this.serving.withdraw(name),
          this.#registrar.withdraw(name),
          this.#leaving.withdraw(name),
        ]),
      log: log.child({ part: "agent" }),
    });
  }

  #createAgent(): Agent {
    const { config, view, models, planner, presence, log } = this.#options;
    const { host, hostUnits } = this.#supervision;
    return new Agent({
      view,
      presence,
      supervisor: this.supervisor,
      launches: host.launches,
      models,
      planner,
      hostUnits,
      runs: this.#runs,
      machineId: this.#machineId,
      onLoaded: (name) => this.#afterLoadOrUnload(name),
      gaveUp: (name) => {
        const status = unitStatus(this.supervisor, name);
        return status !== undefined && this.#needsRetry(status);
      },
      hasClaimed: (name) => this.#publisher.hasClaimed(name),
      beforeStop: (name) => this.#stops.beforeStop(name),
      ttlSeconds: config["machine-ttl"],
      intervalMs: AGENT_INTERVAL_MS,
      log: log.child({ part: "agent" }),
    });
  }

  #createPublisher(): StatePublisher {
    const { store, keys, view, models, presence, log } = this.#options;
    const { host, failures, heldStarts } = this.#supervision;
    const machineId = this.#machineId;
    return new StatePublisher({
      store,
      keys,
      view,
      presence,
      supervisor: this.supervisor,
      machineId,
      loadedUnit: (name) => this.#agent.loadedUnit(name),
      healthOf: (name) => this.#healthOf(name),
      failingStreakOf: (name) => publishedStreak(this.probesOf(name)),
      progressOf: (name) => this.#health.progress(name),
      warningsOf: (name) => host.warnings?.of(name) ?? [],
      isLeaving: (name) =>
        this.#leaving.has(name) ||
        (this.#stops.hasWithdrawn(name) && this.#publishedState(name)?.leaving === true),
      awaitsPorts: (name) => this.successorPorts.areAwaited(name),
      gaveUp: (status) => this.#needsRetry(status),
      isUnprepared: (status) => failures.isUnprepared(status),
      containerOf: (status) => this.#observeContainer(status),
      crashesOf: (status) => this.#observeCrashes(status),
      isDone: (status, loaded) => isDone(status, loaded, this.#files.wanted(status.name)?.model),
      runOf: (name, launch) => this.#runs.recordOf(name, launch),
      completionOf: (status, loaded) =>
        completionOf(status, loaded, { view, models, keys, machineId }),
      placeOf: (name) => unchanged(keys.schedule(name), view.schedule.get(name)?.modRevision ?? 0),
      onUnloaded: (name) => {
        failures.forget(name);
        this.#times.forget(name);
        this.#crashes.forget(name);
        if (view.isAbsent("unit", name)) this.#supervision.creations.noteRemoval(name);
      },
      onClaimed: () => {
        heldStarts.lookAgain();
        this.wake();
      },
      log,
    });
  }

  #createRegistrar(endpoints: MachineEndpoints): ServiceRegistrar {
    const { config, log } = this.#options;
    return new ServiceRegistrar({
      endpoints,
      supervisor: this.supervisor,
      host: config["public-ip"],
      machineId: this.#machineId,
      domain: config.domain,
      ttlSeconds: config["machine-ttl"],
      endpointOf: (name) => {
        const address = unitStatus(this.supervisor, name)?.address;
        const pod = this.#pods.podOf(name);
        const podModel = pod ? this.#files.wanted(pod)?.model : undefined;
        return endpointOf(this.#files.wanted(name)?.model, address, podModel);
      },
      isReady: (name) => this.#isReady(name) && !this.serving.isWithdrawn(name),
      log,
    });
  }

  /** Compares the published records with the store whenever the view begins a new watch. */
  #repairRecordsAfterReconnects(endpoints: MachineEndpoints): void {
    const { view } = this.#options;
    let knownWatches = view.watches;
    view.onChange(() => {
      if (view.watches === knownWatches) return;
      knownWatches = view.watches;
      this.#publisher.reconcile(view.states);
      endpoints.verify();
    });
  }

  /** Tells the other components that the agent has loaded, launched, stopped or unloaded a unit. */
  #afterLoadOrUnload(name: string): void {
    const loaded = this.#agent.loadedUnit(name);
    this.#updateSurvivor(name, loaded?.hash);
    this.#sidekicks.refresh(name);
    this.#runs.loaded(name, loaded?.hash);

    if (loaded === undefined) this.#health.forget(name);
    else if (loaded.launch === undefined) this.#health.resetRestarts(name);
    this.#reportWithPod(name);
  }

  /** Sets whether a unit outlives a dead daemon. A unit with an outdated file keeps its setting. */
  #updateSurvivor(name: string, loadedHash: string | undefined): void {
    const { view, models } = this.#options;
    const { host } = this.#supervision;
    if (loadedHash === undefined) {
      host.setSurvivor(name, false);
    } else if (loadedHash === fileOn(view, name, this.#machineId)?.hash) {
      const model = this.#files.wanted(name)?.model;
      if (model) host.setSurvivor(name, survivesDaemon(model, view, models));
    }
  }

  /** Publishes a unit's state, and decides again whether it gets traffic. */
  #report(name: string): void {
    this.#publisher.changed(name);
    this.serving.refresh(name);
    this.#registrar.refresh(name);
  }

  /** Reports a unit, and then its pod, whose state derives from those of its containers. */
  #reportWithPod(name: string): void {
    this.#report(name);
    this.#pods.changed(name);
  }

  #healthOf(name: string): HealthState | undefined {
    return this.#pods.health(name) ?? this.#health.state(name);
  }

  /** Tells whether a unit is healthy or has no health check. */
  #isHealthy(name: string): boolean {
    const health = this.#healthOf(name);
    return health === undefined || health === "healthy";
  }

  /** Tells whether an active unit may get new connections. */
  #isReady(name: string): boolean {
    const members = [name, ...this.#pods.containersOf(name)];
    const isListening = !members.some((unit) => this.successorPorts.areAwaited(unit));
    return isListening && this.#isHealthy(name) && !this.#stops.hasWithdrawn(name);
  }

  /** Tells whether this machine has stopped restarting a unit that keeps failing. */
  #hasGivenUp(status: UnitStatus): boolean {
    const { name } = status;
    if (this.#health.gaveUp(name)) return true;
    return gaveUp(status, this.#files.wanted(name)?.model) && !this.#runs.hasFinished(name);
  }

  /** Tells whether a unit needs another attempt. A container in a pod gets one with its whole pod. */
  #needsRetry(status: UnitStatus): boolean {
    if (this.#pods.gaveUp(status.name)) return true;
    const isInPod = this.#pods.podOf(status.name) !== undefined;
    return !isInPod && this.#hasGivenUp(status);
  }

  #publishedState(name: string): StateRecord | undefined {
    return this.#options.view.states.get(name)?.get(this.#machineId)?.value;
  }

  /** Notes a container's start or exit, and returns its times. */
  #observeContainer(status: UnitStatus | undefined): StateRecord["container"] {
    if (status === undefined) return undefined;
    const hash = this.#agent.loadedUnit(status.name)?.hash;
    return hash ? this.#times.observe(status, hash) : undefined;
  }

  #observeCrashes(status: UnitStatus): StateRecord["crashes"] {
    const hash = this.#agent.loadedUnit(status.name)?.hash;
    return hash ? this.#crashes.observe(status, hash) : undefined;
  }

  async #closeRuns(): Promise<void> {
    this.#runs[Symbol.dispose]();
    const { runLog, creations } = this.#supervision;
    await Promise.all([runLog.synced(), creations.synced()]);
  }

  /** Moves the machine's records to a long lease. Returns the milliseconds that they remain valid. */
  async #moveToHandoverLease(): Promise<number> {
    const { presence, log } = this.#options;
    try {
      const leaseMs = await presence.handOver(HANDOVER_SECONDS, async (lease) => {
        await this.#publisher.moveTo(lease);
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
