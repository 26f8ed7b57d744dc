import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { JobResult, LocalSupervisor, PreparationHook, UnitStatus } from "@flotilla/supervisor";
import { attachmentOf, type UnitModel } from "@flotilla/units";
import type { Logger } from "pino";
import type { Closer } from "../closers.js";
import type { DataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";
import type { ClusterPlanner } from "../state/cluster-planner.js";
import { ClusterView } from "../state/cluster-view.js";
import { isElsewhere } from "../state/dependencies.js";
import { fileOn } from "../state/file-on.js";
import type { RegistryKeys } from "../state/keys.js";
import { launchOf } from "../state/launch.js";
import type { StateRecord } from "../state/records.js";
import { unchanged } from "../state/registry.js";
import { hasHome } from "../state/ties.js";
import { type ParsedUnit, parseUnit, type UnitModels } from "../state/unit-models.js";
import { Agent } from "./agent.js";
import { completionOf, isDone } from "./completion.js";
import { ContainerTimes } from "./container-times.js";
import { endpointOf } from "./endpoint.js";
import { gaveUp } from "./gave-up.js";
import { FirstStarts } from "./health/first-starts.js";
import { HealthMonitor, type HealthState } from "./health/health-monitor.js";
import { healthSettings } from "./health/settings.js";
import { HeldStarts } from "./held-starts.js";
import { HostUnits } from "./host-units.js";
import { readLastState } from "./last-state.js";
import { LeavingUnits, type ProxyDrain } from "./leaving-units.js";
import { MachineEndpoints } from "./machine-endpoints.js";
import type { MachinePresence } from "./machine-presence.js";
import { PodMonitor } from "./pod-monitor.js";
import { PreparationFailures } from "./preparation-failures.js";
import { recoverEarlierRuns } from "./runs/earlier-runs.js";
import { RunLog } from "./runs/run-log.js";
import { RunRecorder } from "./runs/run-recorder.js";
import { ServiceRegistrar } from "./service-registrar.js";
import { ServingUnits } from "./serving-units.js";
import { Sidekicks } from "./sidekicks.js";
import { StatePublisher } from "./state-publisher.js";
import { survivesDaemon } from "./survivors.js";
import { startUnitHost, type UnitFences } from "./unit-host.js";
import { unitStatus } from "./unit-status.js";
import { workersHaveStopped } from "./workers-first.js";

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
  /** Prepare what units need before they start, in this order. */
  readonly hooks?: readonly PreparationHook[];
  /** The proxies besides ingress that must drop a unit before it stops. */
  readonly proxyDrains?: readonly ProxyDrain[];
  /** Saves the view on disk. A unit with data stops only afterwards, because its data may then move. */
  readonly saveState?: () => Promise<void>;
  /** Replaces the runtime and the supervisor, as the scale benchmark does. */
  readonly startHost?: typeof startUnitHost;
  readonly log: Logger;
}

/** Seconds that a machine stays registered without a flotillad during a handover. */
export const HANDOVER_SECONDS = 60;

/** Runs this machine's units, monitors their health and publishes their state. */
export interface MachineUnits {
  readonly supervisor: LocalSupervisor;
  readonly serving: ServingUnits;
  readonly fences: UnitFences;
  /** Restarts those of the named units that should be running but have exited. */
  relaunch(names: readonly string[]): void;
  /** Returns the times and the last exit of a loaded container, also if they cannot be published. */
  containerOf(name: string): StateRecord["container"];
  /** Withdraws a unit from traffic, then restarts it. */
  restart(name: string): Promise<JobResult>;
  /** Keeps the units' health as it is until the result is disposed of, because they cannot answer. */
  suspendProbes(names: readonly string[]): Disposable;
  /** The units that were not started from the saved view, each with the reason. */
  leftOut(): ReadonlyMap<string, string>;
  /** Makes every unit stop with this process, including those that cannot run elsewhere. */
  abandon(): void;
  /** Resolves once the state of every adopted unit is published. */
  published(): Promise<void>;
  /** Stop the units and withdraw their published state. They are closed in reverse order. */
  readonly closers: readonly Closer[];
  /**
   * An alternative to closing: leaves the units running and their state published for a limited
   * time.
   */
  handOver(): Promise<void>;
}

/** Starts, or adopts, the units that the cluster has scheduled to this machine. */
export async function startMachineUnits(options: MachineUnitsOptions): Promise<MachineUnits> {
  const { config, directory, store, keys, view, models, planner, presence, log } = options;
  const { machineId } = directory;
  const runLog = await RunLog.open(directory.path, log);
  // The daemon replaces that file soon after it has registered.
  const earlier = runLog.isNew ? await readLastState(directory.path, log) : undefined;
  const held = new HeldStarts();
  let beforeStart: RunRecorder["beforeStart"] = () => undefined;
  const afterRecord = (name: string, may: boolean): boolean | Promise<boolean> =>
    may && (beforeStart(name)?.then(() => true) ?? true);
  const failures = new PreparationFailures();
  let wakeAgent = (): void => {};
  const hostUnits = new HostUnits({
    isInCluster: (name) => view.units.has(name),
    onAnswer: () => wakeAgent(),
    log,
  });
  const firstStarts = new FirstStarts({
    directory: join(directory.path, "first-starts"),
    view,
    machineId,
    log,
  });
  const host = await (options.startHost ?? startUnitHost)({
    config,
    directory,
    presence,
    isElsewhere: (name) => isElsewhere(name, machineId, view) || hostUnits.isActive(name),
    mayStart(name, signal) {
      const may = held.ask(name, signal);
      if (typeof may === "boolean") return afterRecord(name, may);
      return may.then((answer) => afterRecord(name, answer));
    },
    hooks: [...(options.hooks ?? []).map((hook) => failures.watch(hook)), firstStarts],
    log,
  });
  const { supervisor, launches } = host;
  const parsed = (name: string): ParsedUnit | undefined => {
    const unit = fileOn(view, name, machineId);
    return unit && models.get(name, unit);
  };
  // The file in the cluster may be the next version already.
  const loadedFile = (name: string): ParsedUnit | undefined => {
    const content = supervisor.content(name) ?? "";
    const isCurrent = fileOn(view, name, machineId)?.content === content;
    return isCurrent ? parsed(name) : parseUnit(name, content);
  };
  if (runLog.isNew) {
    const saved = new ClusterView({ store, keys });
    saved.showSaved(earlier ?? []);
    await recoverEarlierRuns(runLog, saved, machineId, supervisor);
  }
  const runs = new RunRecorder({
    runs: runLog,
    view,
    supervisor,
    launchOf: (name) => agent.loadedUnit(name)?.launch,
    parsed: loadedFile,
  });

  const health: HealthMonitor = new HealthMonitor({
    supervisor,
    host: config["public-ip"],
    pipes: directory.commands,
    settingsOf(name, { healthCheck }) {
      const startIntervalMs = healthCheck && firstStarts.startIntervalMs(name);
      if (startIntervalMs === undefined) return healthSettings(parsed(name)?.health, healthCheck);
      const hasOwnInterval = loadedFile(name)?.model?.container?.health.intervalMs !== undefined;
      return healthSettings(parsed(name)?.health, healthCheck, { startIntervalMs, hasOwnInterval });
    },
    wasHealthy: (name) => view.states.get(name)?.get(machineId)?.value.health === "healthy",
    onChange(name) {
      if (health.state(name) === "healthy") void firstStarts.noteHealthy(name);
      publisher.changed(name);
      refresh(name);
      pods.changed(name);
    },
    log: log.child({ part: "health" }),
  });
  const hasGivenUp = (status: UnitStatus): boolean =>
    health.gaveUp(status.name) ||
    (gaveUp(status, parsed(status.name)?.model) && !runs.hasFinished(status.name));
  const pods: PodMonitor = new PodMonitor({
    supervisor,
    loadedUnit: (name) => agent.loadedUnit(name),
    healthOf: (name) => health.state(name),
    isLaunched: (name) => (view.units.has(name) ? launchOf(view, name) !== undefined : undefined),
    gaveUp: hasGivenUp,
    onChange(pod) {
      publisher.changed(pod);
      refresh(pod);
    },
    onStarted: (containers) => agent.relaunch(containers),
    log: log.child({ part: "pods" }),
  });
  // A container that fails here is retried with its whole pod.
  const needsRetry = (status: UnitStatus): boolean =>
    pods.gaveUp(status.name) || (!pods.podOf(status.name) && hasGivenUp(status));
  const healthOf = (name: string): HealthState | undefined =>
    pods.health(name) ?? health.state(name);
  const isHealthy = (name: string): boolean => (healthOf(name) ?? "healthy") === "healthy";
  const loadedModel = (name: string): UnitModel | undefined => loadedFile(name)?.model;
  const serving = new ServingUnits({
    supervisor,
    isReady: isHealthy,
    isRouted: (name) => isRouted(loadedModel(name)),
    hasIngress: (name) =>
      (supervisor.content(name) ?? "").includes("Ingress") &&
      loadedModel(name)?.flotilla.ingress !== undefined,
  });
  const { proxyDrains = [] } = options;
  const leaving: LeavingUnits = new LeavingUnits({
    drainOf: (name) => proxyDrains.map((drainOf) => drainOf(name)).find(Boolean),
    isBackend(name) {
      const content = supervisor.content(name) ?? "";
      if (!content.includes("Ingress")) return false;
      const isActive = unitStatus(supervisor, name)?.active === "active";
      return isActive && parseUnit(name, content).model?.flotilla.ingress !== undefined;
    },
    publish(name) {
      publisher.changed(name);
      return publisher.settled();
    },
  });
  const refresh = (name: string): void => {
    serving.refresh(name);
    registrar.refresh(name);
  };
  const withdraw = async (name: string): Promise<void> => {
    // A pod takes its containers down, and gets no connections while one of them stops.
    const pod = pods.podOf(name);
    const names = [name, ...(pod === undefined ? pods.containersOf(name) : [pod])];
    await Promise.all(
      names.flatMap((one) => [
        serving.withdraw(one),
        registrar.withdraw(one),
        leaving.withdraw(one),
      ]),
    );
  };
  const sidekicks = new Sidekicks({
    supervisor,
    wantedBy: (name) => wantedBy(parsed(name)?.model),
    log: log.child({ part: "agent" }),
  });
  const agent: Agent = new Agent({
    view,
    presence,
    supervisor,
    launches,
    models,
    planner,
    hostUnits,
    runs,
    machineId,
    onLoaded(name) {
      const loaded = agent.loadedUnit(name);
      const model =
        loaded && fileOn(view, name, machineId)?.hash === loaded.hash
          ? parsed(name)?.model
          : undefined;
      if (model || !loaded) host.setSurvivor(name, !!model && survivesDaemon(model, view, models));
      sidekicks.refresh(name);
      runs.loaded(name, loaded?.hash);
      if (loaded === undefined) health.forget(name);
      else if (loaded.launch === undefined) health.resetRestarts(name);
      publisher.changed(name);
      refresh(name);
      pods.changed(name);
    },
    gaveUp(name) {
      const status = unitStatus(supervisor, name);
      return status !== undefined && needsRetry(status);
    },
    hasClaimed: (name) => publisher.hasClaimed(name),
    async beforeStop(name) {
      const content = supervisor.content(name) ?? "";
      const model = /Volume|Mount|Sticky/.test(content) && parseUnit(name, content).model;
      const isShuttingDown = view.machines.get(machineId)?.value.schedulable === false;
      if (model && isShuttingDown) await workersHaveStopped(model, supervisor, loadedModel);
      await Promise.all([withdraw(name), model && hasHome(model) && options.saveState?.()]);
    },
    ttlSeconds: config["machine-ttl"],
    intervalMs: 2_000,
    log: log.child({ part: "agent" }),
  });
  wakeAgent = () => agent.wake();
  beforeStart = (name) => runs.beforeStart(name);
  runs.observeAll();
  const times = new ContainerTimes({
    isContainer: (name) => supervisor.content(name)?.includes("[Container]") ?? false,
    publishedOf: (name) => view.states.get(name)?.get(machineId)?.value,
    now: Date.now,
  });
  const containerOf = (status: UnitStatus | undefined): StateRecord["container"] => {
    const hash = status && agent.loadedUnit(status.name)?.hash;
    return status && hash ? times.observe(status, hash) : undefined;
  };
  // A start or an exit may be over before the state is published.
  supervisor.onChange(containerOf);
  const publisher: StatePublisher = new StatePublisher({
    store,
    keys,
    presence,
    supervisor,
    machineId,
    loadedUnit: (name) => agent.loadedUnit(name),
    healthOf,
    progressOf: (name) => health.progress(name),
    warningsOf: (name) => host.warnings?.of(name) ?? [],
    isLeaving: (name) => leaving.has(name),
    gaveUp: needsRetry,
    isUnprepared: (status) => failures.isUnprepared(status),
    onUnloaded(name) {
      failures.forget(name);
      times.forget(name);
    },
    containerOf,
    isDone: (status, loaded) => isDone(status, loaded, parsed(status.name)?.model),
    runOf: (name, launch) => runs.recordOf(name, launch),
    completionOf: (status, loaded) =>
      completionOf(status, loaded, { view, models, keys, machineId }),
    placeOf: (name) => unchanged(keys.schedule(name), view.schedule.get(name)?.modRevision ?? 0),
    view,
    onClaimed() {
      held.lookAgain();
      agent.wake();
    },
    log,
  });
  if (host.warnings) host.warnings.onChange = (name) => publisher.changed(name);
  const endpoints = new MachineEndpoints({ store, presence, log });
  let { watches } = view;
  view.onChange(() => {
    if (view.watches === watches) return;
    watches = view.watches;
    publisher.reconcile(view.states);
    endpoints.verify();
  });
  presence.onBeat(() => held.lookAgain());
  held.decideBy((name) => agent.mayStart(name));
  const registrar = new ServiceRegistrar({
    endpoints,
    supervisor,
    host: config["public-ip"],
    machineId,
    domain: config.domain,
    ttlSeconds: config["machine-ttl"],
    endpointOf(name) {
      const { address } = unitStatus(supervisor, name) ?? {};
      const pod = pods.podOf(name);
      return endpointOf(parsed(name)?.model, address, pod ? parsed(pod)?.model : undefined);
    },
    isReady: (name) => isHealthy(name) && !serving.isWithdrawn(name),
    log,
  });

  const closeRuns = (): Promise<void> => {
    runs[Symbol.dispose]();
    return runLog.synced();
  };

  return {
    supervisor,
    serving,
    leftOut: () => agent.leftOut,
    abandon() {
      for (const { name } of supervisor.list()) host.setSurvivor(name, false);
    },
    fences: host.fences,
    relaunch: (names) => agent.relaunch(names),
    suspendProbes: (names) => health.suspend(names),
    containerOf: (name) => containerOf(unitStatus(supervisor, name)),
    async restart(name) {
      await withdraw(name);
      try {
        // As in Docker, a requested restart does not count against the start limit.
        supervisor.resetFailed(name);
        return await supervisor.restart(name);
      } finally {
        // The unit is still up if the restart did not happen.
        publisher.changed(name);
        refresh(name);
        pods.changed(name);
      }
    },
    async published() {
      await Promise.all([publisher.settled(), registrar.settled()]);
    },
    closers: [
      { what: "discovery", close: () => registrar[Symbol.asyncDispose](), needsStore: true },
      { what: "serving", close: async () => serving[Symbol.dispose]() },
      { what: "states", close: () => publisher[Symbol.asyncDispose]() },
      { what: "runs", close: closeRuns },
      { what: "units", close: () => host.shutdown() },
      { what: "sidekicks", close: async () => sidekicks[Symbol.dispose]() },
      { what: "pods", close: async () => pods[Symbol.dispose]() },
      { what: "health", close: async () => health[Symbol.dispose]() },
      { what: "agent", close: () => agent[Symbol.asyncDispose]() },
    ],
    async handOver() {
      health[Symbol.dispose]();
      pods[Symbol.dispose]();
      serving[Symbol.dispose]();
      sidekicks[Symbol.dispose]();
      await agent[Symbol.asyncDispose]();
      await publisher[Symbol.asyncDispose]();
      await closeRuns();
      let keptMs: number;
      try {
        keptMs = await presence.handOver(HANDOVER_SECONDS, async (lease) => {
          await publisher.moveTo(lease);
          await registrar.moveTo(lease);
        });
        log.info(
          { seconds: HANDOVER_SECONDS },
          "leaving units running for the next flotillad to adopt",
        );
      } catch (error) {
        // As after a SIGKILL, the current lease limits how long the units keep running.
        keptMs = presence.validMs;
        log.warn(
          { reason: messageOf(error) },
          "cannot extend the lease for the handover; units keep running only until it expires",
        );
      }
      await host.detach(keptMs);
    },
  };
}

function wantedBy(model: UnitModel | undefined): readonly string[] {
  const install = model?.install;
  return install === undefined ? [] : [...install.wantedBy, ...install.requiredBy];
}

function isRouted(model: UnitModel | undefined): boolean {
  const hasAlias = attachmentOf(model)?.networks.some(({ aliases }) => aliases.length > 0) ?? false;
  return hasAlias || (model?.flotilla.ingress?.length ?? 0) > 0;
}
