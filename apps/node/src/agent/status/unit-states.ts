import type { UnitStatus } from "@flotilla/supervisor";
import type { StateRecord } from "../../state/records.js";
import { unchanged } from "../../state/writes/registry.js";
import { publishedStreak } from "../health/probe-log.js";
import type { UnitHealth } from "../health/unit-health.js";
import type { LoadFailure } from "../reconcile/load-attempts.js";
import type { RunRecorder } from "../runs/run-recorder.js";
import type { Outages } from "../traffic/outages.js";
import type { UnitTraffic } from "../traffic/unit-traffic.js";
import { publishedState, type UnitContext } from "../unit-context.js";
import { completionOf, isDone } from "./completion.js";
import { ContainerTimes } from "./container-times.js";
import { StatePublisher } from "./state-publisher.js";
import { UnitReadiness } from "./unit-readiness.js";

/** The dependencies of {@link UnitStates}. */
export interface UnitStatesOptions {
  readonly runs: RunRecorder;
  readonly health: UnitHealth;
  readonly traffic: UnitTraffic;
  readonly outages: Outages;
  readonly loadFailureOf: (name: string) => LoadFailure | undefined;
  /** Called when a unit's first state is stored, after which it may start. */
  readonly onClaimed: () => void;
}

/** Gathers the fields of each unit's state from the other components, for the publisher to store. */
export class UnitStates {
  readonly publisher: StatePublisher;
  readonly #context: UnitContext;
  readonly #times: ContainerTimes;
  readonly #readiness: UnitReadiness;

  constructor(context: UnitContext, options: UnitStatesOptions) {
    const { supervisor, host, files, creations } = context;
    this.#context = context;
    this.#readiness = new UnitReadiness(context, {
      health: options.health,
      traffic: options.traffic,
      onChange: (name) => this.publisher.changed(name),
    });
    this.#times = new ContainerTimes({
      isContainer: (name) => files.isContainer(name),
      creations,
      publishedOf: (name) => publishedState(context, name),
      now: Date.now,
    });

    // Times are noted at once, because a run may be over before it is published.
    supervisor.onChange((status) => this.observeContainer(status));
    supervisor.onChange((status) => this.#readiness.observe(status));
    this.publisher = this.#createPublisher(options);
    if (host.warnings) host.warnings.onChange = (name) => this.publisher.changed(name);
  }

  /** Publishes a unit's state, and resolves when it is stored or cannot be. */
  publish(name: string): Promise<void> {
    this.publisher.changed(name);
    return this.publisher.settled();
  }

  /** Notes a container's start or exit, and returns its times. */
  observeContainer(status: UnitStatus | undefined): StateRecord["container"] {
    if (status === undefined) return undefined;
    const hash = this.#context.loadedUnit(status.name)?.hash;
    return hash ? this.#times.observe(status, hash) : undefined;
  }

  #createPublisher({
    runs,
    health,
    traffic,
    outages,
    loadFailureOf,
    onClaimed,
  }: UnitStatesOptions): StatePublisher {
    const { store, keys, view, models, presence, log } = this.#context;
    const { supervisor, host, files, failures, creations, machineId, loadedUnit } = this.#context;
    return new StatePublisher({
      store,
      keys,
      view,
      presence,
      supervisor,
      machineId,
      loadedUnit,
      loadFailureOf,
      healthOf: (name) => health.stateOf(name),
      failingStreakOf: (name) => publishedStreak(health.checks.probes(name)),
      progressOf: (name) => health.checks.progress(name),
      warningsOf: (name) => host.warnings?.of(name) ?? [],
      isLeaving: (name) => traffic.isLeaving(name),
      awaitsPorts: (name) => traffic.awaitsPorts(name),
      outageOf: (name) => outages.of(name),
      gaveUp: (status) => health.needsRetry(status),
      isUnprepared: (status) => failures.isUnprepared(status),
      containerOf: (status) => this.observeContainer(status),
      judge: (status, loaded) => this.#readiness.judge(status, loaded),
      isDone: (status, loaded) => isDone(status, loaded, files.wanted(status.name)?.model),
      runOf: (name, launch) => runs.recordOf(name, launch),
      completionOf: (status, loaded) =>
        completionOf(status, loaded, { view, models, keys, machineId }),
      placeOf: (name) => unchanged(keys.schedule(name), view.schedule.get(name)?.modRevision ?? 0),
      onUnloaded: (name) => {
        failures.forget(name);
        this.#times.forget(name);
        this.#readiness.forget(name);
        if (view.isAbsent("unit", name)) creations.noteRemoval(name);
      },
      onClaimed,
      log,
    });
  }
}
