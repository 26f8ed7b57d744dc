import type { JobResult } from "@flotilla/supervisor";
import { hasHome } from "../../state/placement/ties.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { isStoppedForUpdate, switchOn } from "../../state/rollouts/replacements.js";
import { launchOf } from "../../state/runs/launch.js";
import type { PodMonitor } from "../health/pod-monitor.js";
import { resetJobLimits } from "../starts/job-limits.js";
import type { Outages } from "../traffic/outages.js";
import { finishRequests } from "../traffic/requests-in-progress.js";
import { serverOf } from "../traffic/unit-server.js";
import type { UnitTraffic } from "../traffic/unit-traffic.js";
import { DependantsFirst } from "./dependants-first.js";
import { LingeringStreams } from "./lingering-streams.js";
import { type PlannedStop, Switches, type SwitchesOptions } from "./switches.js";
import { workersHaveStopped } from "./workers-first.js";

/** The dependencies of {@link UnitStops}. */
export interface UnitStopsOptions extends SwitchesOptions {
  readonly pods: Pick<PodMonitor, "podOf" | "containersOf">;
  readonly traffic: Pick<UnitTraffic, "whileWithdrawn" | "pause" | "serving">;
  readonly outages: Pick<Outages, "begin">;
  /** Returns the hash of the file that a unit was loaded with. */
  readonly loadedHash: (name: string) => string | undefined;
  /** Saves the view on disk. */
  readonly saveState: (() => Promise<void>) | undefined;
  /** Tells the cluster of data that a unit has written lately. */
  readonly recordData?: ((unit: string) => Promise<void>) | undefined;
}

/**
 * The one way in which this machine stops a unit on purpose, whichever operation has asked for it:
 *
 * 1. If the unit will run again, the cluster is told of its new data, and that clients are to wait for it.
 * 2. A `start-first` service gets an extra instance.
 * 3. Dependants that leave the machine with it go first.
 * 4. The unit is taken out of traffic, and requests in progress finish.
 * 5. If the unit then does not stop by itself, its remaining streams are closed.
 */
export class UnitStops implements Disposable {
  readonly #options: UnitStopsOptions;
  readonly #switches: Switches;
  readonly #streams: LingeringStreams;
  readonly #order = new DependantsFirst();
  /** The restarts that have not stopped their unit yet. */
  readonly #restarts = new Map<string, Promise<JobResult>>();

  constructor(options: UnitStopsOptions) {
    this.#options = options;
    this.#switches = new Switches(options);
    this.#streams = new LingeringStreams({
      ...options,
      serving: options.traffic.serving,
    });
  }

  /**
   * Resolves when the agent may stop a unit. A unit with data also waits until the view is saved and,
   * in a shutdown, until the services that may still write to it have stopped.
   */
  async beforeStop(name: string): Promise<void> {
    const { supervisor, files, view, saveState } = this.#options;
    const model = files.loadedWithData(name);
    if (model && this.#isShuttingDown()) {
      await workersHaveStopped(model, supervisor, (unit) => files.loaded(unit)?.model);
    }

    const prepared = this.#prepare(name, this.#plannedStop(name));
    // No file shows the volumes of an image.
    const owner = model ?? files.wanted(name)?.model;
    const saved = owner && hasHome(owner, view) ? saveState?.() : undefined;
    await Promise.all([prepared, saved]);
  }

  /** Restarts a unit. Requests that arrive before it stops share one restart. */
  restart(name: string, mayStartFirst: boolean): Promise<JobResult> {
    const restart = this.#restarts.get(name) ?? this.#restart(name, mayStartFirst);
    this.#restarts.set(name, restart);
    return restart;
  }

  [Symbol.dispose](): void {
    this.#switches[Symbol.dispose]();
    this.#streams[Symbol.dispose]();
  }

  async #restart(name: string, mayStartFirst: boolean): Promise<JobResult> {
    const { supervisor, files } = this.#options;
    const assignment = this.#assignmentOf(name);
    try {
      await this.#prepare(name, { cause: "restart", mayStartFirst });
    } finally {
      this.#restarts.delete(name);
    }
    // A restart must not undo a stop, a move or an update that began during the wait.
    if (assignment !== undefined && this.#assignmentOf(name) !== assignment) return "canceled";

    // As in Docker, a requested restart does not count against the start limit.
    supervisor.resetFailed(name);
    resetJobLimits(name, supervisor, (unit) => files.loaded(unit)?.model);
    return supervisor.restart(name);
  }

  /** Identifies the machine and the file with which a unit should run. Undefined if it is not launched. */
  #assignmentOf(name: string): string | undefined {
    const { view, machineId } = this.#options;
    if (launchOf(view, name) === undefined) return undefined;
    return `${view.schedule.get(name)?.value.machine}/${fileOn(view, name, machineId)?.hash}`;
  }

  /** Takes the steps before a stop. */
  #prepare(name: string, stop: PlannedStop | undefined): Promise<void> {
    if (stop === undefined) return this.#leaveTraffic(name, stop);

    const { pods, files, recordData } = this.#options;
    const isLeaving = stop.cause === "move" || stop.cause === "shutdown";
    const leaving = isLeaving ? files.loaded(pods.podOf(name) ?? name)?.model : undefined;
    const takeSteps = async (): Promise<void> => {
      const units = [name, ...pods.containersOf(name)];
      if (recordData) await Promise.all(units.map(recordData));
      await Promise.all(units.map((unit) => this.#switches.begin(unit, stop)));
      if (leaving) await this.#order.untilUnneeded(leaving);
      await this.#leaveTraffic(name, stop);
      // Its last requests may have written too.
      if (recordData) await Promise.all(units.map(recordData));
    };
    return leaving ? this.#order.track(leaving, takeSteps()) : takeSteps();
  }

  /** A pod and its containers share an address, so they leave traffic together. */
  #leaveTraffic(name: string, stop: PlannedStop | undefined): Promise<void> {
    const { pods, traffic, outages } = this.#options;
    const pod = pods.podOf(name);
    const containers = pods.containersOf(name);
    const related = pod === undefined ? containers : [pod];
    if (stop !== undefined) for (const unit of [name, ...containers]) outages.begin(unit);
    return traffic.whileWithdrawn([name, ...related], () =>
      Promise.all([name, ...containers].map((unit) => this.#finishRequests(unit, stop))),
    );
  }

  /** A stop that a user has asked for waits for no request. */
  async #finishRequests(name: string, stop: PlannedStop | undefined): Promise<void> {
    const { view, files, pods, machineId, traffic } = this.#options;
    const isReplaced = stop !== undefined && switchOn(view, name, machineId) !== undefined;
    // An extra instance is destroyed when its work is done.
    const isRemovedBackend = !view.units.has(name) && files.hasIngress(name);
    if (isReplaced) await traffic.pause(pods.podOf(name) ?? name);
    if (isReplaced || isRemovedBackend) await finishRequests(await serverOf(name, this.#options));
  }

  /** Derives from the cluster's records why the agent stops a unit. Undefined if no successor is due. */
  #plannedStop(name: string): PlannedStop | undefined {
    const { view, files, machineId, loadedHash } = this.#options;
    if (launchOf(view, name) === undefined) {
      return isStoppedForUpdate(view, name) ? { cause: "update", mayStartFirst: false } : undefined;
    }

    // After a partition, the unit may have failed over already.
    const target = view.schedule.get(name)?.value.machine;
    if (target !== undefined && target !== machineId) return undefined;

    // A rollout starts its extra instance itself, so that a bad version never reaches this unit.
    const isUpdated = fileOn(view, name, machineId)?.hash !== loadedHash(name);
    if (isUpdated) return { cause: "update", mayStartFirst: false };

    // It pauses while a unit that it requires is replaced.
    if (target === machineId) return { cause: "restart", mayStartFirst: false };

    if (files.wanted(name)?.model?.fleet.global) return undefined;
    return { cause: this.#isShuttingDown() ? "shutdown" : "move", mayStartFirst: true };
  }

  #isShuttingDown(): boolean {
    const { view, machineId } = this.#options;
    return view.machines.get(machineId)?.value.schedulable === false;
  }
}
