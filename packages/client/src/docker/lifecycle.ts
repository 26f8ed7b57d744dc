import { type Client, ClientError } from "../index.js";
import type { DockerContainer } from "./names.js";
import { type ContainerObserver, findAgain, untilStarted, untilStopped } from "./waits.js";

type Containers = readonly DockerContainer[];

/** One of Docker's commands that change whether a container runs. */
export interface ContainerChange {
  readonly action: "start" | "stop" | "restart";
  /** Overrides the time before the kill, in milliseconds. */
  readonly stopTimeoutMs?: number;
}

/** The deployment that starts or restarts some containers of a project, and no others. */
export interface LaunchRequest extends ContainerChange {
  readonly action: "start" | "restart";
  readonly units: string[];
  readonly scope: Record<string, never>;
}

/** The dependencies of {@link ContainerLifecycle}. */
export interface LifecycleOptions extends ContainerObserver {
  readonly api: Client;
  /** Submits a deployment once the project has no other, and waits for its end. */
  deploy(project: string, request: LaunchRequest): Promise<void>;
}

/**
 * Returns the reason why a container cannot be changed, if there is one. `isWholeUnit` tells whether the change
 * includes all containers of its unit.
 *
 * @example
 * ```ts
 * refusalOf("stop", container, true); // undefined
 * ```
 */
export function refusalOf(
  action: ContainerChange["action"],
  container: DockerContainer,
  isWholeUnit: boolean,
): { readonly message: string; readonly hint: string } | undefined {
  const { name, service, unit } = container;
  // A global unit has one desired state for all machines.
  if (unit.global && !isWholeUnit) {
    return {
      message: `cannot change ${name} alone: its service is global`,
      hint: `name all containers of ${service}, or use flotilla compose`,
    };
  }

  // It is not launched, so the cluster has no state to change.
  const runsOnDemand = unit.folder && unit.desired !== "launched" && !container.state?.launched;
  if (action === "stop" && runsOnDemand && hasProcess(container)) {
    return {
      message: `cannot stop ${name}: another unit of the folder ${unit.folder} has started it`,
      hint: `stop that unit, and then run flotilla compose -p ${unit.folder} kill ${service}`,
    };
  }

  // Nothing would copy the writes of a second run back to the local paths.
  const runsAgain = action === "restart" || (action === "start" && !hasProcess(container));
  if (runsAgain && unit.oneOff?.hasCopies) {
    return {
      message: `cannot start ${name} again: it has only copies of its local paths`,
      hint: "remove it, and repeat the run command",
    };
  }
  return undefined;
}

/**
 * Starts, stops and restarts containers, for `flotilla docker` and for Docker's socket.
 *
 * @example
 * ```ts
 * await new ContainerLifecycle(options).change([container], { action: "restart" });
 * ```
 */
export class ContainerLifecycle {
  readonly #options: LifecycleOptions;

  constructor(options: LifecycleOptions) {
    this.#options = options;
  }

  /** Applies a change, and waits for its effect. Check each container with {@link refusalOf} first. */
  async change(containers: Containers, change: ContainerChange): Promise<void> {
    const { action, stopTimeoutMs } = change;
    if (action === "stop") {
      await this.#stop(containers, stopTimeoutMs);
      return;
    }

    // The planner starts the containers of projects. Those of `docker run` belong to none.
    for (const project of new Set(containers.flatMap((container) => container.project ?? []))) {
      const own = containers.filter((container) => container.project === project);
      const units = own.map(({ unit }) => unit.name);
      await this.#options.deploy(project, { ...change, action, units, scope: {} });
    }

    const others = containers.filter(({ project }) => project === undefined);
    if (action === "start") await this.launch(others);
    else await this.#restart(others, stopTimeoutMs);
  }

  /** Starts those one-offs that do not run, without a deployment, and waits for their programs. */
  async launch(containers: Containers): Promise<void> {
    const { api } = this.#options;
    const idle = containers.filter(
      (container) => !hasProcess(container) || container.status === "stopping",
    );
    for (const container of idle) {
      const { unit, state } = container;
      // A unit that is still active, or has finished, begins another run only after a stop.
      const [stopped = container] = state?.sub === "exited" ? await this.#stop([container], 0) : [];
      if (unit.finished) await api.put(unit.name, { desired: "loaded" });

      await api.put(unit.name, { desired: "launched" });
      await untilStarted(this.#options, stopped);
    }
  }

  /** Waits until no machine runs these units. Rejects with `timeout` after ten minutes. */
  async untilStopped(units: ReadonlySet<string>): Promise<void> {
    await untilStopped(this.#options, units);
  }

  async #restart(containers: Containers, timeoutMs: number | undefined): Promise<void> {
    for (const { unit } of containers.filter(hasProcess)) {
      // This changes nothing, but fails before the stop if the caller may not start the container again.
      if (unit.desired === "launched")
        await this.#options.api.put(unit.name, { desired: "launched" });
    }
    await this.launch(await this.#stop(containers, timeoutMs));
  }

  /** Returns the containers as they are afterwards. Completed jobs stay, as their dependants need the results. */
  async #stop(containers: Containers, timeoutMs: number | undefined): Promise<Containers> {
    const { api } = this.#options;
    const live = containers.filter(({ status }) => status !== "stopped" && status !== "completed");
    if (live.length === 0) return containers;

    for (const { unit, state } of live) {
      if (timeoutMs === undefined || !state?.mainPid) continue;
      await api.containers.setStopTimeout(unit.name, timeoutMs, { machine: state.machine });
    }

    const units = new Set(live.map(({ unit }) => unit.name));
    for (const unit of units) await api.put(unit, { desired: "loaded" }).catch(ignoreRemoved);
    const snapshot = await untilStopped(this.#options, units, timeoutMs);
    return containers.flatMap((container) => findAgain(container, snapshot) ?? []);
  }
}

function hasProcess({ state }: DockerContainer): boolean {
  return (state?.mainPid ?? 0) > 0;
}

/** Ignores the error for a one-off with `--rm` that has exited, and so was destroyed. */
function ignoreRemoved(error: unknown): void {
  if (!ClientError.is(error) || !["unknown-unit", "not-launched"].includes(error.code)) throw error;
}
