import { messageOf } from "@flotilla/internal";
import type { LocalSupervisor, UnitStatus } from "@flotilla/supervisor";
import type { PodSection } from "@flotilla/units";
import { podNameOf } from "@flotilla/units/internal";
import type { Logger } from "pino";
import { podOf } from "../../state/units/pods.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { unitStatus } from "../host/unit-status.js";
import type { LoadedUnit } from "../reconcile/unit-worker.js";
import type { HealthState } from "./health-monitor.js";

/** The dependencies of {@link PodMonitor}. */
export interface PodMonitorOptions {
  readonly supervisor: Pick<LocalSupervisor, "list" | "peek" | "onChange" | "content" | "stop">;
  readonly loadedUnit: (name: string) => LoadedUnit | undefined;
  /** The result of a container's own health check. */
  readonly healthOf: (name: string) => HealthState | undefined;
  /** Tells whether the cluster wants a unit to run. Undefined if it has no such unit yet. */
  readonly isLaunched: (name: string) => boolean | undefined;
  /** Tells whether a container's current run is a single one, such as that of a timer's job. */
  readonly runsOnce: (name: string) => boolean;
  /** Tells whether a container has failed here so often that another machine should try. */
  readonly gaveUp: (status: UnitStatus) => boolean;
  /** A pod's health may have changed. */
  readonly onChange: (pod: string) => void;
  /** A pod has new namespaces, and these containers are not in them. */
  readonly onStarted: (containers: readonly string[]) => void;
  readonly log: Logger;
}

/** A container's contribution to its pod's health. `off` means that it is not meant to run. */
type Condition = HealthState | "exited" | "failed" | "off";

/** A container that restarts is inactive for a moment, which must not end its pod. */
const EXIT_MS = 1_000;

/** Derives the state of this machine's pods from their containers, and applies ExitPolicy=. */
export class PodMonitor implements Disposable {
  readonly #options: PodMonitorOptions;
  readonly #stopListening: () => void;
  /** Parsed from the loaded file, which may be older than the cluster's. */
  readonly #pods = new Map<string, { content: string; pod: PodSection | undefined }>();
  readonly #active = new Set<string>();
  readonly #exits = new Map<string, NodeJS.Timeout>();
  #isDisposed = false;

  constructor(options: PodMonitorOptions) {
    this.#options = options;
    for (const { name, active } of options.supervisor.list()) {
      if (active !== "active" || this.#pod(name) === undefined) continue;
      this.#active.add(name);
      this.#checkExit(name);
    }
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
  }

  /** Returns the pod of a loaded container. */
  podOf(name: string): string | undefined {
    return podOf(this.#options.supervisor.content(name))?.unit;
  }

  /** Returns the containers of a loaded pod, and none for other units. */
  containersOf(name: string): string[] {
    return this.#pod(name)?.containers.map(({ model }) => model.name.name) ?? [];
  }

  /** A pod is as healthy as the worst of its containers. Undefined for other units. */
  health(name: string): HealthState | undefined {
    if (this.#pod(name) === undefined) return undefined;
    const containers = this.containersOf(name);
    // The pod serves without a job that runs once, whatever becomes of it.
    const all = this.#conditions(name).map((condition, index) =>
      this.#options.runsOnce(containers[index]!) ? "exited" : condition,
    );
    if (all.includes("failed") || all.includes("unhealthy")) return "unhealthy";
    if (!this.#active.has(name)) return undefined;
    if (all.includes("starting")) return "starting";
    return all.includes("unready") || all.every((one) => one === "off") ? "unready" : "healthy";
  }

  /**
   * Tells whether a pod should move because one of its containers keeps failing. A job that runs once
   * does not count: its failure is final, so it would make the pod leave every machine.
   */
  gaveUp(name: string): boolean {
    const { supervisor, gaveUp, runsOnce } = this.#options;
    if (!this.#conditions(name).includes("failed")) return false;

    const own = supervisor.list().filter((one) => this.podOf(one.name) === name);
    return own.some((one) => !runsOnce(one.name) && gaveUp(one));
  }

  /** Call this if a unit was loaded, launched or unloaded, or its health has changed. */
  changed(name: string): void {
    if (this.#options.supervisor.content(name) === undefined) this.#pods.delete(name);
    const pod = this.podOf(name);
    if (pod === undefined || this.#pod(pod) === undefined || this.#isDisposed) return;
    this.#options.onChange(pod);
    this.#checkExit(pod);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#stopListening();
    for (const timer of this.#exits.values()) clearTimeout(timer);
  }

  #follow({ name, active }: UnitStatus): void {
    if (this.#pod(name) === undefined) {
      this.changed(name);
      return;
    }
    const isActive = active === "active";
    if (isActive === this.#active.has(name)) return;
    if (isActive) {
      this.#active.add(name);
      this.#options.onStarted(this.containersOf(name));
    } else this.#active.delete(name);
    this.#options.onChange(name);
  }

  #pod(name: string): PodSection | undefined {
    const content = podNameOf(name) && this.#options.supervisor.content(name);
    if (!content) return undefined;
    if (this.#pods.get(name)?.content !== content) {
      this.#pods.set(name, { content, pod: parseUnit(name, content).model?.pod });
    }
    return this.#pods.get(name)?.pod;
  }

  #conditions(pod: string): Condition[] {
    const { supervisor, loadedUnit, healthOf, isLaunched } = this.#options;
    const containers = this.#pod(pod)?.containers ?? [];
    return containers.map(({ model: { name: unit, container } }): Condition => {
      const { name } = unit;
      const isCurrent = podOf(supervisor.content(name))?.hash === loadedUnit(pod)?.hash;
      const status = isCurrent ? unitStatus(supervisor, name) : undefined;
      const { active, sub, willRestart } = status ?? {};
      if (active === "active" || active === "reloading") return healthOf(name) ?? "healthy";
      if (active === "deactivating") return "unready";
      if (!(isLaunched(name) ?? container?.pod?.startsWithPod)) return "off";
      if (sub === "auto-restart" || willRestart) return "unhealthy";
      const { launch, started } = loadedUnit(name) ?? {};
      if (launch === undefined || started === undefined) return "starting";
      if (active === "inactive") return started === "dependency" ? "failed" : "exited";
      return active === "failed" ? "failed" : "starting";
    });
  }

  #checkExit(pod: string): void {
    const { supervisor, log } = this.#options;
    if (this.#pod(pod)?.exitPolicy !== "stop") return;
    clearTimeout(this.#exits.get(pod));
    const timer = setTimeout(() => {
      this.#exits.delete(pod);
      const all = this.#conditions(pod);
      const isOver = all.every((one) => one === "exited" || one === "failed" || one === "off");
      if (!this.#active.has(pod) || !isOver || !this.#hasRun(pod)) return;
      log.info({ unit: pod }, "stopping a pod whose containers have exited");
      supervisor.stop(pod).catch((error: unknown) => {
        log.warn({ unit: pod, reason: messageOf(error) }, "stop failed");
      });
    }, EXIT_MS);
    this.#exits.set(pod, timer.unref());
  }

  /** Tells whether a container has run since the pod started. */
  #hasRun(pod: string): boolean {
    const statuses = this.#options.supervisor.list();
    const since = statuses.find(({ name }) => name === pod)?.stateChangedAt ?? 0;
    const own = statuses.filter(({ name }) => this.podOf(name) === pod);
    return own.some(
      ({ stateChangedAt, exitCode, exitSignal, active }) =>
        stateChangedAt >= since && (active === "failed" || (exitCode ?? exitSignal) !== undefined),
    );
  }
}
