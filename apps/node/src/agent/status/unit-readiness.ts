import type { UnitStatus } from "@flotilla/supervisor";
import { launchOf, timedRunOf } from "../../state/runs/launch.js";
import { podOf } from "../../state/units/pods.js";
import type { UnitHealth } from "../health/unit-health.js";
import { staysDown, unitStatus } from "../host/unit-status.js";
import type { LoadedUnit } from "../reconcile/unit-worker.js";
import type { UnitTraffic } from "../traffic/unit-traffic.js";
import { publishedState, type UnitContext } from "../unit-context.js";
import { judgePod, type PodMember } from "./judge-pod.js";
import { isPaused, type Obstacle } from "./judge-readiness.js";
import { obstacle } from "./obstacles.js";
import { type Judgement, ReadinessTracker } from "./readiness-tracker.js";

/** The dependencies of {@link UnitReadiness}. */
export interface UnitReadinessOptions {
  readonly health: UnitHealth;
  readonly traffic: Pick<UnitTraffic, "awaitsPorts">;
  /** Called when a verdict has changed without any event of the unit. */
  readonly onChange: (name: string) => void;
}

/** Gathers the facts about each of this machine's units from the other components, and has them judged. */
export class UnitReadiness {
  readonly #context: UnitContext;
  readonly #options: UnitReadinessOptions;
  readonly #tracker: ReadinessTracker;

  constructor(context: UnitContext, options: UnitReadinessOptions) {
    this.#context = context;
    this.#options = options;
    this.#tracker = new ReadinessTracker({
      publishedOf: (name) => publishedState(context, name),
      loops: context.loops,
      isRetry: (name, launch) => this.#isRetry(name, launch),
      onDue: (name) => {
        options.onChange(name);
        const pod = options.health.pods.podOf(name);
        if (pod !== undefined) options.onChange(pod);
      },
    });
  }

  /** Takes note of a change in the supervisor. */
  observe(status: UnitStatus): void {
    const hash = this.#context.loadedUnit(status.name)?.hash;
    if (hash !== undefined) this.#tracker.observe(status, hash);
  }

  /** Returns the verdict on a loaded unit. */
  judge(status: UnitStatus, loaded: LoadedUnit): Judgement {
    const { health, traffic } = this.#options;
    const { name } = status;
    const containers = health.pods.containersOf(name);
    const own = this.#tracker.judge({
      status,
      loaded,
      health: health.stateOf(name),
      awaitsPorts: [name, ...containers].some((unit) => traffic.awaitsPorts(unit)),
      gaveUp: health.needsRetry(status),
      obstacle: this.#obstacleOf(status, loaded),
    });
    if (containers.length === 0) return own;

    const members = containers.flatMap((container) => this.#memberOf(container, loaded.hash) ?? []);
    return judgePod(own, members);
  }

  /** Forgets a unit that has left the machine. */
  forget(name: string): void {
    this.#tracker.forget(name);
  }

  #obstacleOf(status: UnitStatus, loaded: LoadedUnit): Obstacle | undefined {
    const { launch, refusal, unloadFailure } = loaded;
    if (unloadFailure !== undefined) return obstacle("cannot-unload", unloadFailure);
    if (refusal !== undefined) return obstacle("unloadable", refusal);
    const isStopped = launch === undefined && status.active === "inactive";
    if (isStopped) return undefined;
    const reason = this.#context.failures.reasonOf(status);
    return reason === undefined ? undefined : obstacle("unprepared", reason);
  }

  /** Judges a container of a pod, unless the pod works without it. */
  #memberOf(name: string, podHash: string): PodMember | undefined {
    const { supervisor, view, loadedUnit } = this.#context;
    if (timedRunOf(view, name) !== undefined) return undefined;

    // A job that another container has pulled in runs without a launch.
    const status = unitStatus(supervisor, name);
    const isDown = status === undefined || staysDown(status);
    if (isDown && view.units.has(name) && launchOf(view, name) === undefined) return undefined;

    const loaded = loadedUnit(name);
    const isCurrent = podOf(supervisor.content(name))?.hash === podHash;
    if (!status || !loaded || !isCurrent || (isDown && loaded.started === undefined)) {
      return { name, readiness: "starting", isPaused: false, isOver: false };
    }

    // An init container stays active once it has exited.
    const isOver = isDown || status.sub === "exited";
    return { ...this.judge(status, loaded), name, isPaused: isPaused(status), isOver };
  }

  #isRetry(name: string, launch: string): boolean {
    const { view } = this.#context;
    const hasLeftForFailure = view.records.departure.get(name)?.value.from[0]?.cause === "failure";
    const failure = view.failures.get(name)?.value;
    return hasLeftForFailure && failure?.launch === launch && failure.isUnprepared !== true;
  }
}
