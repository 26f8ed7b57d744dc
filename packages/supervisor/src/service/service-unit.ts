import { strict as assert } from "node:assert";
import { randomUUID } from "node:crypto";
import type { ExecCommand, UnitModel } from "@flotilla/units";
import { isForeignState } from "../adoption/foreign-state.js";
import { STATE_VERSION } from "../adoption/handover-state.js";
import { type BusName, systemBusAddress, watchBusName } from "../bus/bus-name.js";
import { momentOf } from "../clock.js";
import { unhandledStopSignal } from "../container/docker-defaults.js";
import { withIdleContainer } from "../container/idle-container.js";
import { type ImageSettings, withContainer } from "../container/image-settings.js";
import { POD_COMMAND } from "../container/pod-process.js";
import { untilHealthy } from "../container/until-healthy.js";
import { SupervisorError } from "../errors.js";
import { isDown } from "../jobs/job-type.js";
import type { ServiceControl } from "../local-supervisor.js";
import type { ProcessExit, ResourceUsage, Sandbox } from "../runtime.js";
import type { ActiveState, ExecOptions } from "../types.js";
import type { ManagedUnit, UnitContext, UnitDefinition, UnitState } from "../unit.js";
import { Activation } from "./activation.js";
import { CleanupPaths } from "./cleanup-paths.js";
import { Credentials } from "./credentials.js";
import { DescriptorStore } from "./descriptor-store.js";
import { withImplied } from "./dynamic-user.js";
import { EventInbox, type QueuedEvent } from "./event-inbox.js";
import { ServiceMachine } from "./machine.js";
import type { ServiceAction, ServiceEvent, ServiceSnapshot, TimerName } from "./protocol.js";
import { readSavedService, type SavedService } from "./saved-service.js";
import { ServicePreparation } from "./service-preparation.js";
import { readServiceSettings, type ServiceSettings } from "./service-settings.js";
import { ServiceTimers } from "./service-timers.js";
import { StartLimit } from "./start-limit.js";

/**
 * A service unit, which drives the state machine and performs its actions. Events are queued while
 * an action runs, so the machine handles one at a time.
 */
export class ServiceUnit implements ManagedUnit {
  readonly name: string;
  readonly #options: UnitContext;
  readonly #machine: ServiceMachine;
  #definition: UnitDefinition;
  #service: ServiceSettings;
  #snapshot: ServiceSnapshot;
  #activation: Activation | undefined;
  #invocationId: string | undefined;
  #oomKilledAt: number | undefined;
  /** The invocation of the latest OOM kill. */
  #oomRun: string | undefined;
  readonly #store: DescriptorStore;
  readonly #inbox = new EventInbox((event) => this.#receive(event));
  readonly #timers: ServiceTimers;
  /** The name watch of a running dbus service. */
  #busName: BusName | undefined;
  #disposed = false;
  readonly #preparation: ServicePreparation;
  /** The settings from a container unit's latest preparation. */
  #container: ImageSettings | undefined;
  /** It runs on state that this version cannot read, which is kept for one that can. */
  #isForeign = false;
  /** Replaces TimeoutStopSec= for the current run. */
  #stopTimeoutMs: number | undefined;

  readonly control: ServiceControl = {
    pids: async () => (await this.#activation?.processes?.pids()) ?? [],
    signal: async (signal, unhandled = "discard") => {
      const { mainPid } = this.#snapshot;
      if (!this.#activation || mainPid === 0) return false;
      await this.#activation.processes?.kill([mainPid], [signal], unhandled);
      return true;
    },
    setStopTimeout: (ms) => {
      if (this.#activation) this.#stopTimeoutMs = ms;
    },
    restoreExit: ({ code, failed }) => this.#post({ type: "restore-exit", code, failed }),
    withContainer: async (signal, work) => {
      const { mainPid } = this.#snapshot;
      if (this.#activation && mainPid > 0) return work(mainPid);
      if (this.#activation || !this.#preparation.isIdle) {
        throw new SupervisorError("conflict", `${this.name} is starting or stopping`);
      }
      return withIdleContainer(this.#definition, this.#options, signal, work);
    },
  };

  constructor(definition: UnitDefinition, options: UnitContext) {
    const { model } = definition;
    this.name = model.name.name;
    this.#options = options;
    this.#definition = definition;
    this.#service = this.#serviceOf(definition);
    this.#preparation = new ServicePreparation(options.preparer, (message) => this.#log(message));
    this.#machine = new ServiceMachine(
      this.#service,
      startLimitOf(model),
      options.triggering.random,
    );
    this.#snapshot = this.#machine.snapshot();
    this.#timers = new ServiceTimers(options.clock, (timer) =>
      this.#post({ type: "timer", timer }),
    );
    this.#store = new DescriptorStore(options.runtime, this.name, (message, priority) =>
      this.#log(message, priority),
    );
  }

  /**
   * Adopts the saved state and sandbox of an earlier unit with the same definition. Call it
   * immediately after construction.
   */
  adopt(given: unknown, sandbox: Sandbox | undefined): void {
    this.#isForeign = isForeignState(given);
    const saved = readSavedService(given, this.#machine.savedState(), this.#options.clock);
    this.#container = saved.container;
    this.#service = this.#serviceOf(this.#definition);
    this.#machine.restore(saved.machine, this.#service);
    this.#snapshot = this.#machine.snapshot();
    // A preparation that had not finished is begun again by `resume`.
    const isPrepared = !this.#machine.idle && this.#snapshot.sub !== "preparing";
    if (this.#service.prepares && (isPrepared || saved.machine.pending)) {
      this.#preparation.adopt(this.#definition);
    }
    if (sandbox) {
      this.#activation = this.#newActivation(saved.activation?.invocationId ?? newInvocationId());
      this.#activation.adopt(sandbox, saved.activation);
    }
    this.#post({ type: "resume" });
    if (sandbox) {
      this.#watchBusName().catch((error: Error) => this.#log(`BusName=: ${error.message}`));
    }
    if (!sandbox) this.#loseProcesses();
    else if (this.#snapshot.sub === "start" && !saved.machine.pending) this.#awaitHealth();
    // Jobs are adopted after units: one may be about to start it.
    queueMicrotask(() => this.#emptyStoreIfDown());
  }

  /**
   * The state, including queued requests. A stop after a queued start must stop the unit, and a
   * start after a queued stop must wait for it to finish.
   */
  get active(): ActiveState {
    const { active } = this.#snapshot;
    if (isDown(active) && !this.#inbox.has("start")) return active;
    if (this.#inbox.has("stop")) return "deactivating";
    return isDown(active) ? "activating" : active;
  }

  get state(): UnitState {
    const invocationId = this.#invocationId;
    return {
      ...this.#snapshot,
      ...(invocationId !== undefined && { invocationId }),
      ...(this.#oomKilledAt !== undefined && { oomKilledAt: this.#oomKilledAt }),
      ...(this.#container && { container: this.#container }),
    };
  }

  replace(definition: UnitDefinition): void {
    const service = this.#serviceOf(definition);
    const limit = startLimitOf(definition.model);
    this.#post({ type: "redefined", service, limit }, undefined, () => {
      const isChanged = definition.content !== this.#definition.content;
      this.#definition = definition;
      this.#service = service;
      if (isChanged && this.#snapshot.sub === "preparing") this.#prepare();
      this.#activation?.redefine(service, withImplied(definition.settings));
    });
  }

  start(accepted: () => void): void {
    this.#post({ type: "start" }, undefined, accepted);
  }

  stop(accepted: () => void): void {
    this.#preparation.interrupt();
    this.#post({ type: "stop", restarts: this.#options.willStart() }, undefined, accepted);
  }

  reload(accepted: () => void): void {
    this.#post({ type: "reload" }, undefined, accepted);
  }

  resetFailed(): void {
    this.#post({ type: "reset-failed" });
  }

  async usage(): Promise<ResourceUsage | undefined> {
    return this.#activation?.usage();
  }

  async exec(command: ExecCommand, options: ExecOptions): Promise<ProcessExit | undefined> {
    if (!this.#activation) return undefined;
    // Without its definition, the command's user and container are unknown.
    if (this.#isForeign) throw new Error("restart the unit first: another version started it");
    if (!this.#container) await this.#preparation.before("ExecReload", options.signal);
    return this.#activation?.exec(command, this.#snapshot, options);
  }

  async dispose(): Promise<void> {
    this.#retire();
    await this.#inbox.idle;
    await this.#activation?.release(false);
    this.#activation = undefined;
    this.#preparation.release();
    this.#store.remove();
  }

  async abandon(): Promise<void> {
    this.#retire();
    await this.#inbox.idle;
    await this.#activation?.abandon();
    this.#preparation.abandon();
  }

  #serviceOf({ model, settings }: UnitDefinition): ServiceSettings {
    assert(model.service, "a service unit has a [Service] section");
    const prepares = this.#options.preparer.isNeeded(model);
    const service = { ...readServiceSettings(model.service, settings), prepares };
    if (model.pod) return { ...service, execStart: [POD_COMMAND] };
    return model.container ? withContainer(service, model.container, this.#container) : service;
  }

  #prepare(): void {
    this.#preparation.prepare(this.#definition, (event, isCurrent) =>
      this.#enqueue({ event, isCurrent, accepted: undefined }),
    );
  }

  /** Converts a queued event for the state machine, applying the settings that come from a container's image. */
  #toEvent(event: QueuedEvent["event"]): ServiceEvent {
    if (event.type === "executed" && event.address && this.#container) {
      this.#container = { ...this.#container, address: event.address };
    }
    if (!("image" in event)) return event;
    this.#container = event.image;
    this.#service = this.#serviceOf(this.#definition);
    return { type: "prepared", service: this.#service };
  }

  /** Notify=healthy. */
  #awaitHealth(): void {
    const check = this.#container?.healthCheck;
    const activation = this.#activation;
    if (!check || !activation || !this.#definition.model.container?.startsWhenHealthy) return;
    if (this.#service.type !== "notify") return;
    void untilHealthy(check, {
      clock: this.#options.clock,
      isStarting: () =>
        !this.#disposed && this.#activation === activation && this.#snapshot.sub === "start",
      exec: (command, signal) =>
        activation.exec(command, this.#snapshot, { signal, killsChildren: true }),
    }).then((isHealthy) => isHealthy && this.#post({ type: "healthy" }, activation));
  }

  /** Reports the processes as killed, since their exit status is unknown. */
  #loseProcesses(): void {
    for (const pid of [this.#snapshot.mainPid, this.#snapshot.controlPid]) {
      if (pid === 0) continue;
      const exit = {
        type: "signaled",
        signal: "SIGKILL",
        coreDumped: false,
        isLost: true,
      } as const;
      this.#post({ type: "exited", pid, exit, populated: false });
    }
  }

  /** Call before the process runs, because it may acquire the name immediately. */
  async #watchBusName(): Promise<void> {
    if (this.#service.type !== "dbus" || this.#busName) return;
    const { environment } = this.#options;
    const name = this.#definition.settings.last("Service", "BusName") ?? "";
    const activation = this.#activation;
    const watched = await watchBusName(
      systemBusAddress(environment),
      name,
      (owned) => this.#post({ type: "bus-name", owned }, activation),
      () => this.#log(`Lost the D-Bus connection; no longer watching ${name}.`),
    );
    // The activation may have ended while the watch was being set up.
    if (this.#disposed || this.#activation !== activation || this.#busName) watched.close();
    else this.#busName = watched;
  }

  #forgetBusName(): void {
    this.#busName?.close();
    this.#busName = undefined;
  }

  #retire(): void {
    this.#disposed = true;
    this.#preparation.interrupt();
    this.#forgetBusName();
    this.#inbox.clear();
    this.#timers.clear();
  }

  #post(event: ServiceEvent, activation?: Activation, accepted?: () => void): void {
    const isCurrent = activation && ((): boolean => activation === this.#activation);
    this.#enqueue({ event, isCurrent, accepted });
  }

  #enqueue(queued: QueuedEvent): void {
    const { event } = queued;
    if (this.#disposed) return;
    // The report that comes with each exit may repeat an old kill.
    if (event.type === "oom-killed" && (event.isNew || this.#oomRun !== this.#invocationId)) {
      this.#oomKilledAt = this.#options.clock.now();
      this.#oomRun = this.#invocationId;
    }
    this.#inbox.add(queued);
  }

  async #receive(event: QueuedEvent["event"]): Promise<void> {
    try {
      await this.#handle(this.#toEvent(event));
    } catch (error) {
      // A bug in this package must not crash the process or stop the unit's event loop.
      this.#log(`Internal error: ${error instanceof Error ? error.stack : String(error)}`);
    }
  }

  async #handle(event: ServiceEvent): Promise<void> {
    const { clock, willStop } = this.#options;
    const actions = this.#machine.handle(event, momentOf(clock), willStop());
    const saved: SavedService = {
      version: STATE_VERSION,
      content: this.#definition.content,
      machine: this.#machine.savedState(),
      ...(this.#activation && { activation: this.#activation.savedState() }),
      ...(this.#container && { container: this.#container }),
    };
    if (this.#machine.idle) this.#isForeign = false;
    if (!this.#isForeign) this.#options.onSavedState(saved);
    for (const action of actions) {
      if (this.#disposed) return;
      await this.#perform(action, event);
    }
  }

  async #perform(action: ServiceAction, cause: ServiceEvent): Promise<void> {
    switch (action.type) {
      case "spawn":
        this.#begin(action.section);
        await this.#handle(await this.#spawn(action));
        if (action.section === "ExecStart") this.#awaitHealth();
        break;
      case "prepare":
        this.#prepare();
        break;
      case "kill": {
        const graceMs = this.#stopTimeoutMs ?? this.#service.timeoutStopMs;
        const unhandled = unhandledStopSignal(this.#definition.settings, graceMs);
        await this.#activation?.processes?.kill(action.pids, action.signals, unhandled);
        break;
      }
      case "timer":
        this.#timers.set(action.timer, this.#overriddenMs(action.timer) ?? action.ms);
        break;
      case "find-main":
        this.#activation?.processes?.findMain(
          action.pidFile,
          action.waits,
          this.#definition.settings.flag("Service", "GuessMainPID", true),
        );
        break;
      case "watch-main":
        this.#activation?.processes?.watchForeign(action.pid);
        break;
      case "store":
        await this.#store.keep(
          action.descriptors,
          action,
          this.#definition.settings.number("Service", "FileDescriptorStoreMax", 0),
        );
        break;
      case "unstore":
        this.#store.remove(action.name);
        break;
      case "release":
        this.#stopTimeoutMs = undefined;
        this.#forgetBusName();
        await this.#activation?.release(action.restarts || this.#options.willStart());
        this.#activation = undefined;
        this.#preparation.release();
        break;
      case "restart":
        this.#options.onRestart();
        break;
      case "log":
        this.#log(action.message, action.priority);
        break;
      case "changed":
        if (isDown(action.snapshot.active) && !isDown(this.#snapshot.active)) {
          await this.#options.triggering.willRest(this.name);
        }
        this.#changed(action.snapshot, action.stateChanged, cause);
        break;
    }
  }

  /** Announces the state change that a command leads to, before the command runs. */
  #begin(section: string): void {
    const { type, execStartPost } = this.#service;
    const isUpAtOnce = (type === "simple" || type === "idle") && execStartPost.length === 0;
    if (section === "ExecReload" || (section === "ExecStart" && isUpAtOnce)) return;
    const after = section.startsWith("ExecStop") ? "deactivating" : "activating";
    this.#options.onBegin({ before: this.#snapshot.active, after });
  }

  async #spawn(action: ServiceAction & { type: "spawn" }): Promise<ServiceEvent> {
    const { role, section } = action;
    try {
      await this.#preparation.before(section);
      this.#activation ??= await this.#activate();
      if (section === "ExecStart") await this.#watchBusName();
      const activation = this.#activation;
      const pid = await activation.spawn(action, this.#machine.snapshot());
      if (section === "ExecStart" && this.#service.type === "idle") {
        this.#options.whenNoJobs(() => void activation.proceed(pid));
      }
      return { type: "spawned", role, pid };
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return { type: "spawn-failed", role, message: `Failed to run ${section}=: ${reason}` };
    }
  }

  async #activate(): Promise<Activation> {
    const activation = this.#newActivation();
    await activation.open(this.#options.runtime);
    return activation;
  }

  /** `adopted` is the invocation ID of the activation to continue, if any. */
  #newActivation(adopted?: string): Activation {
    const settings = withImplied(this.#definition.settings);
    const invocationId = adopted ?? newInvocationId();
    this.#invocationId = invocationId;
    const activation: Activation = new Activation({
      name: this.name,
      service: this.#service,
      settings,
      invocationId,
      cause: () => this.#options.triggering.causeOf(this.name),
      credentials: new Credentials(settings, adopted !== undefined),
      cleanupPaths: new CleanupPaths(this.#options.triggering.directory, this.name, (message) =>
        this.#log(message),
      ),
      groups: this.#options.groups,
      clock: this.#options.clock,
      log: this.#options.log,
      logLines: this.#options.logLines,
      roomInLog: this.#options.roomInLog,
      environment: this.#options.environment,
      machineEnvironment: this.#options.machineEnvironment,
      post: (event) => this.#post(event, activation),
      listeners: () => [...this.#options.triggering.listenersOf(this.name), ...this.#store.handed],
      slices: this.#options.slicesAround(this.#definition),
      container: this.#definition.model.container,
      pod: this.#definition.model.pod,
      prepared: () => this.#preparation.value,
    });
    return activation;
  }

  #overriddenMs(timer: TimerName): number | undefined {
    if (this.#stopTimeoutMs === undefined || timer !== "state") return undefined;
    return this.#machine.snapshot().sub === "stop-sigterm" ? this.#stopTimeoutMs : undefined;
  }

  #changed(snapshot: ServiceSnapshot, stateChanged: boolean, cause: ServiceEvent): void {
    const before = this.#snapshot.active;
    this.#snapshot = snapshot;
    if (!stateChanged) return;
    this.#inbox.tookEffect();
    this.#emptyStoreIfDown();
    this.#options.onChange({
      name: this.name,
      before,
      after: snapshot.active,
      sub: snapshot.sub,
      result: snapshot.result,
      willRestart: snapshot.willRestart,
      reloadResult: snapshot.reloadResult,
      startLimitHit: snapshot.startLimitHit,
      isRestored: cause.type === "restore-exit",
    });
  }

  /** As in systemd, stored descriptors survive a restart but not a stop. */
  #emptyStoreIfDown(): void {
    const { active, willRestart } = this.#snapshot;
    if (isDown(active) && !willRestart && !this.#options.willStart()) this.#store.remove();
  }

  #log(message: string, priority?: number): void {
    this.#options.log({
      ...(priority !== undefined && { priority }),
      source: "supervisor",
      identifier: "supervisor",
      pid: process.pid,
      message,
    });
  }
}

function newInvocationId(): string {
  return randomUUID().replaceAll("-", "");
}

function startLimitOf(model: UnitModel): StartLimit {
  return new StartLimit(model.unit.startLimitIntervalMs, model.unit.startLimitBurst);
}
