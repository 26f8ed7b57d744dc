import type { UnitStatus } from "@flotilla/supervisor";
import { formerPortsOf } from "../../state/rollouts/replacements.js";
import { launchOf, timedRunOf } from "../../state/runs/launch.js";
import { unitStatus } from "../host/unit-status.js";
import type { RunRecorder } from "../runs/run-recorder.js";
import { gaveUp } from "../status/gave-up.js";
import { openPorts, portsOf } from "../traffic/unit-ports.js";
import { publishedState, type UnitContext } from "../unit-context.js";
import { type Openness, opennessOf } from "./client-ports.js";
import { HealthMonitor, type HealthState } from "./health-monitor.js";
import { PodMonitor } from "./pod-monitor.js";
import { healthSettings } from "./settings.js";

/** The dependencies of {@link UnitHealth}. */
export interface UnitHealthOptions {
  readonly runs: Pick<RunRecorder, "hasFinished">;
  /** Called when the health of a unit or a pod may have changed. */
  readonly onChange: (name: string) => void;
  /** Called when only the number of a unit's failed checks has changed. */
  readonly onStreakChange: (name: string) => void;
  /** Called with the containers of a pod that has new namespaces. */
  readonly onPodStarted: (containers: readonly string[]) => void;
}

/** Tells whether this machine's units work: a pod by its containers, and any other unit by its checks. */
export class UnitHealth {
  readonly checks: HealthMonitor;
  readonly pods: PodMonitor;
  readonly #context: UnitContext;
  readonly #options: UnitHealthOptions;

  constructor(context: UnitContext, options: UnitHealthOptions) {
    this.#context = context;
    this.#options = options;
    this.checks = this.#createHealthMonitor();
    this.pods = this.#createPodMonitor();
  }

  /** Returns a unit's health, or undefined if it has no health check. */
  stateOf(name: string): HealthState | undefined {
    return this.pods.health(name) ?? this.checks.state(name);
  }

  /** Tells whether a unit is healthy or has no health check. */
  isHealthy(name: string): boolean {
    const health = this.stateOf(name);
    return health === undefined || health === "healthy";
  }

  /** Tells whether a unit needs another attempt. A container in a pod gets one with its whole pod. */
  needsRetry(status: UnitStatus): boolean {
    if (this.pods.gaveUp(status.name)) return true;
    const isInPod = this.pods.podOf(status.name) !== undefined;
    return !isInPod && this.#hasGivenUp(status);
  }

  /** Tells whether this machine has stopped restarting a unit that keeps failing. */
  #hasGivenUp(status: UnitStatus): boolean {
    const { name } = status;
    if (this.checks.gaveUp(name)) return true;
    const model = this.#context.files.wanted(name)?.model;
    return gaveUp(status, model) && !this.#options.runs.hasFinished(name);
  }

  #createHealthMonitor(): HealthMonitor {
    const { config, directory, supervisor, files, firstStarts, log } = this.#context;
    const { onChange, onStreakChange } = this.#options;
    return new HealthMonitor({
      supervisor,
      host: config["public-ip"],
      pipes: directory.commands,
      settingsOf: (name, { healthCheck }) => {
        const declared = files.wanted(name)?.health;
        const startIntervalMs = healthCheck && firstStarts.startIntervalMs(name);
        if (startIntervalMs === undefined) return healthSettings(declared, healthCheck);

        const container = files.loaded(name)?.model?.container;
        const hasOwnInterval = container?.health.intervalMs !== undefined;
        return healthSettings(declared, healthCheck, { startIntervalMs, hasOwnInterval });
      },
      opennessOf: (name) => this.#opennessOf(name),
      wasHealthy: (name) => publishedState(this.#context, name)?.health === "healthy",
      onChange: (name) => {
        if (this.checks.state(name) === "healthy") void firstStarts.noteHealthy(name);
        onChange(name);
        this.pods.changed(name);
      },
      onStreakChange,
      log: log.child({ part: "health" }),
    });
  }

  /** Finds out whether a container listens on the ports that its clients will use. */
  async #opennessOf(name: string): Promise<Openness> {
    const { view, supervisor, files, firstStarts } = this.#context;
    const status = unitStatus(supervisor, name);
    if (status === undefined) return "none";

    const ports = portsOf(status, files);
    const clientPorts = {
      routed: ports.routed,
      // A pod's published ports do not say which container they are for.
      published: ports.namespace === "own" ? ports.published : [],
      exposed: firstStarts.exposedPorts(name),
      former: formerPortsOf(view, name),
    };
    return opennessOf(clientPorts, await openPorts(ports));
  }

  #createPodMonitor(): PodMonitor {
    const { view, supervisor, loadedUnit, log } = this.#context;
    const { onChange, onPodStarted } = this.#options;
    return new PodMonitor({
      supervisor,
      loadedUnit,
      healthOf: (name) => this.checks.state(name),
      isLaunched: (name) => (view.units.has(name) ? launchOf(view, name) !== undefined : undefined),
      runsOnce: (name) => timedRunOf(view, name) !== undefined,
      gaveUp: (status) => this.#hasGivenUp(status),
      onChange,
      onStarted: onPodStarted,
      log: log.child({ part: "pods" }),
    });
  }
}
