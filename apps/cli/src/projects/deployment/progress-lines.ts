import type {
  ContainerProgress,
  DeploymentInfo,
  DeploymentPlan,
  ServiceProgress,
} from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import { shownName } from "../deployed.js";
import { isIntermediate, isLarge, type ReplicaEvent, ReplicaSummary } from "./replica-summary.js";

/** One line of progress. */
export interface ProgressLine {
  readonly text: string;
  /** The unit whose last lines explain it. */
  readonly journalOf?: string;
  /** Present if the lines of a large service can be summed up. */
  readonly event?: ReplicaEvent;
}

/** The deployment whose progress is printed. */
export interface ProgressOptions {
  readonly deployment: DeploymentInfo;
  /** Absent if another command has submitted the deployment. Every container's status is then printed. */
  readonly plan?: DeploymentPlan;
  /** The deployment leaves containers stopped. */
  readonly onlyCreates?: boolean;
}

/** The last state in which a container was seen. */
interface SeenContainer {
  readonly statusKey: string;
  /** The hash of its unit file. */
  readonly hash: string | undefined;
  /** Its restart count when it was first seen with that file. */
  readonly initialRestarts: number;
  /** Since when it has had its status, as `performance.now()` gives it. */
  readonly since: number;
  readonly status: ContainerProgress["status"];
  /** False while the line of an intermediate status is not due yet. */
  readonly isReported: boolean;
}

/** A step on the way to a result gets a line only once it has taken this long, in milliseconds. */
export const SLOW_MS = 5_000;

/** Many programs exit until their database is up, so a few restarts are not worth a warning. */
const RESTARTS_MAX = 4;

/** The word that reports each planned action as done. */
const RESULTS = {
  create: "created",
  replace: "created",
  restart: "restarted",
  start: "started",
  stop: "stopped",
  remove: "removed",
} as const;

/** Turns the successive states of a deployment into lines of progress. */
export class ProgressLines {
  readonly #options: ProgressOptions;
  /** Each change of a container's status gets a line. Otherwise only its result does, as for `stop`. */
  readonly #showsStatus: boolean;
  readonly #returnedTexts = new Set<string>();
  readonly #seen = new Map<string, SeenContainer>();
  readonly #summary = new ReplicaSummary();
  #previousContainers: readonly ContainerProgress[] = [];
  /** Since when the deployment has been working on data. */
  #dataSince: number | undefined;

  constructor(options: ProgressOptions) {
    const { deployment, plan, onlyCreates } = options;
    const startsVersion = isOneOf(deployment.action, ["up", "rollback"]) && !onlyCreates;
    this.#options = options;
    this.#showsStatus = plan === undefined || startsVersion;
    if (plan === undefined) return;

    // Mark the initial state as seen, except for its warnings: the user knows it from the plan.
    const containers = deployment.containers.map((container) => ({ ...container, warnings: [] }));
    this.#containerLines({ ...deployment, containers }, true);
    this.#summary.countReplicas(containers);
  }

  /** Returns the lines for what has changed since the previous state. */
  next(info: DeploymentInfo): ProgressLine[] {
    if (info.waitingFor !== undefined) return this.#once(`waiting for ${info.waitingFor}`);
    // Containers are left out while they are paused for their data, because they would seem to fail.
    if (info.data === "applying" || info.data === "failed") return this.#dataLines(info);
    const showsSteps = this.#options.plan === undefined || !isActiveDeployment(info);
    return [
      ...this.#dataLines(info),
      ...this.#summary.condense(this.#containerLines(info, showsSteps), info),
      ...info.services.flatMap((service) => this.#serviceLines(service, info)),
      ...info.services.flatMap((service) => this.#downLines(service, info)),
    ];
  }

  /** Reports the restore, checkpoint or copy with which a deployment begins. */
  #dataLines({ action, data, checkpointOf }: DeploymentInfo): ProgressLine[] {
    if (data === undefined || data === "failed") return [];
    const isDone = data === "done";
    if (!isDone) {
      this.#dataSince ??= performance.now();
      if (this.#options.plan !== undefined && !isSlow(this.#dataSince)) return [];
    }
    const line = (subject: string, result: string): ProgressLine[] =>
      this.#once(`${subject}: ${isDone ? result : `still being ${result}`}`);
    if (action === "rollback") return line("data", "restored");
    if (!checkpointOf) return line("data", "copied");
    return line(`checkpoint of revision ${checkpointOf}`, "taken");
  }

  /**
   * Reports the statuses, restarts, warnings and removals of containers. With `showsSteps`, an
   * intermediate status is reported at once.
   */
  #containerLines({ containers, services }: DeploymentInfo, showsSteps: boolean): ProgressLine[] {
    const restarts = containers
      .filter((container) => container.restarted)
      .flatMap((container) => {
        const text = `${shownName(container)}: restarted on ${container.machineName}`;
        return this.#once(text, { event: { container, what: "restarted" } });
      });
    const warnings = containers.flatMap((container) =>
      (container.warnings ?? []).flatMap((warning) => {
        const event = { container, what: `with the warning: ${warning}` };
        return this.#once(`${shownName(container)}: warning: ${warning}`, { event });
      }),
    );
    if (!this.#showsStatus) return [...restarts, ...warnings];

    const serviceOf = (container: ContainerProgress): ServiceProgress | undefined =>
      services.find(({ service }) => service === container.service);
    const statuses = containers.flatMap((container) =>
      this.#statusLines(container, serviceOf(container), showsSteps),
    );

    // A service that is removed whole gets its lines when that is done.
    const units = new Set(containers.map((container) => container.unit));
    const removals = this.#previousContainers
      .filter((container) => !units.has(container.unit))
      .filter((container) => serviceOf(container)?.action !== "remove")
      .flatMap((container) =>
        this.#once(`${shownName(container)}: removed`, { event: { container, what: "removed" } }),
      );
    this.#previousContainers = containers;

    return [...statuses, ...restarts, ...warnings, ...removals];
  }

  /** Reports a container's status if it has changed. */
  #statusLines(
    container: ContainerProgress,
    service: ServiceProgress | undefined,
    showsSteps: boolean,
  ): ProgressLine[] {
    const { unit, status, machine, machineName, hash, detail, restarts } = container;
    const isReplica = unit.includes("@");
    const id = isReplica ? unit : `${unit} ${machine}`;
    const previous = this.#seen.get(id);
    const statusKey = statusKeyOf(container);
    if (status === "pending" || (previous?.statusKey === statusKey && previous.isReported))
      return [];

    const hasSameFile = previous !== undefined && previous.hash === hash;
    const initialRestarts = hasSameFile ? previous.initialRestarts : restarts;
    const since = previous?.status === status ? previous.since : performance.now();
    const isStep = isIntermediate(status) && !showsSteps;
    const wasNeverStarted = status === "stopped" && previous === undefined;
    const isReported = wasNeverStarted || !isStep || isSlow(since);
    this.#seen.set(id, { statusKey, hash, initialRestarts, status, since, isReported });
    if (wasNeverStarted || !isReported) return [];

    const where = machineName ? ` on ${machineName}` : "";
    const why = detail ? `: ${detail}` : "";
    const notes = this.#waitingNotes(container, service, restarts - initialRestarts);
    const event = { container, what: status };
    const text = `${shownName(container)}: ${isStep ? "still " : ""}${status}${where}${why}`;
    return [{ text, event }, ...notes];
  }

  /** Says how long the deployment waits for a container that seems to have failed. */
  #waitingNotes(
    container: ContainerProgress,
    service: ServiceProgress | undefined,
    restarts: number,
  ): ProgressLine[] {
    const { unit, status } = container;
    const name = shownName(container);
    const seconds = Math.round((service?.deadlineMs ?? 0) / 1_000);
    const limit = `the time limit is ${seconds} s`;
    if (status === "restarting" && restarts >= RESTARTS_MAX) {
      const reason = "it may be waiting for another service";
      const event = { container, what: "keep exiting" };
      return this.#once(`${name}: keeps exiting; ${reason}`, { journalOf: unit, event });
    }
    if (status === "unhealthy" && service?.patient) {
      const reason = "it may be migrating data";
      const event = { container, what: "may be migrating data" };
      return this.#once(`${name}: still waiting, because ${reason}; ${limit}`, { event });
    }
    return [];
  }

  /** Says that a service is down while an `up` waits for its new version, and how to end that. */
  #downLines(progress: ServiceProgress, info: DeploymentInfo): ProgressLine[] {
    if (info.action !== "up" || !isDownWhileAwaited(progress, info)) return [];
    const rollback = `flotilla compose -p ${info.project} rollback`;
    return [
      ...this.#once(`${progress.service}: down; it refuses clients until the new version is ready`),
      ...this.#once(`  hint: ${rollback} --dry-run shows how a rollback would end the wait`),
    ];
  }

  /** Reports a service that is rolled back or done. */
  #serviceLines({ service, action, state }: ServiceProgress, info: DeploymentInfo): ProgressLine[] {
    if (isOneOf(state, ["reverting", "reverted"])) return this.#once(`${service}: rolling back`);
    if (state !== "done") return [];
    if (action === "remove") return this.#removalLines(service);

    const results = this.#showsStatus ? [] : this.#resultLines(service, info);
    const { plan, onlyCreates } = this.#options;
    const timer = plan?.services.find((planned) => planned.service === service)?.timer;
    if (!timer || onlyCreates) return results;

    const schedule = action === "stop" ? "schedule stopped" : "scheduled";
    return [...this.#once(`${service}: ${schedule}`), ...results];
  }

  /** Reports a removed service by the names of its containers, unless it had none or many. */
  #removalLines(service: string): ProgressLine[] {
    const planned = this.#options.plan?.containers ?? [];
    const own = planned.filter((container) => container.service === service).map(shownName);
    const names = own.length === 0 || isLarge(own.length) ? [service] : own;
    return names.flatMap((name) => this.#once(`${name}: removed`));
  }

  /** Reports the planned actions of a service's containers as done. Restarts have their lines already. */
  #resultLines(service: string, { containers }: DeploymentInfo): ProgressLine[] {
    const planned = this.#options.plan?.containers ?? [];
    const own = planned.filter(
      (container) => container.service === service && container.action !== "restart",
    );
    if (isLarge(own.length) && own.every(({ action }) => RESULTS[action] === "created")) {
      return this.#once(`${service}: ${own.length} created`);
    }
    const unconfirmed = new Set(containers.flatMap((each) => (each.mayStillRun ? each.unit : [])));
    return own.flatMap((container) => {
      const isOnlyRequested = container.action === "stop" && unconfirmed.has(container.unit);
      const result = isOnlyRequested ? "stop requested" : RESULTS[container.action];
      return this.#once(`${shownName(container)}: ${result}`);
    });
  }

  /** Returns a line the first time that it gets this text, and nothing afterwards. */
  #once(text: string, details: Omit<ProgressLine, "text"> = {}): ProgressLine[] {
    if (this.#returnedTexts.has(text)) return [];
    this.#returnedTexts.add(text);
    return [{ text, ...details }];
  }
}

function isSlow(since: number): boolean {
  return performance.now() - since >= SLOW_MS;
}

/** Tells whether a service's old version is gone, and its new one runs but does not serve. */
function isDownWhileAwaited(
  { service, action, state, patient }: ServiceProgress,
  { containers, refusals = [] }: DeploymentInfo,
): boolean {
  if (state !== "applying" || !isOneOf(action, ["update", "replace"])) return false;

  const own = containers.filter((container) => container.service === service);
  const statuses = own.map(({ status }) => status);
  if (statuses.includes("healthy") || statuses.includes("running")) return false;
  // A patient service may be migrating its data, even before a refusal is known.
  if (patient && statuses.includes("unhealthy")) return true;

  const refusal = refusals.find((each) => each.service === service);
  const hasFailed = refusal?.cause === "failed-release";
  return refusal?.isOngoing === true && !hasFailed && statuses.includes("starting");
}

/** Returns a text that changes whenever a container deserves another status line. */
function statusKeyOf({ status, machine, hash, detail }: ContainerProgress): string {
  // A pull gets one line for each quarter, not for each percent.
  const step = detail?.replace(/\d+(?=%$)/, (percent) => {
    const quarter = Math.floor(Number(percent) / 25);
    return String(Math.min(quarter, 3));
  });
  return status === "completed" ? `${status} ${step}` : `${status} ${machine} ${hash} ${step}`;
}
