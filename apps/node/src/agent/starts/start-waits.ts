import { NEEDS, namedBy, type StartCondition, type UnitModel } from "@flotilla/units";
import type { Logger } from "pino";
import { longestTtlSeconds } from "../../state/membership/cluster-size.js";
import { awaitedElsewhere, isElsewhere } from "../../state/ordering/dependencies.js";
import { type Prospect, prospectOf } from "../../state/ordering/prospects.js";
import {
  completedJobsBefore,
  unmetConditions,
  waitOf,
} from "../../state/ordering/start-conditions.js";
import { stoppedDependency } from "../../state/ordering/stopped-dependency.js";
import { fileOn } from "../../state/rollouts/file-on.js";
import { switchesOf } from "../../state/rollouts/replacements.js";
import { recordedRunOf } from "../../state/runs/run-record.js";
import { unitStatus } from "../host/unit-status.js";
import { awaitedOffline } from "../offline/offline-plan.js";
import type { ConnectionTemplates } from "../reconcile/connection-templates.js";
import type { TargetSources } from "../reconcile/unit-targets.js";
import type { UnitTarget, UnitWorker } from "../reconcile/unit-worker.js";
import type { HostUnits } from "./host-units.js";

/** The parts of the daemon that {@link StartWaits} uses. */
export interface StartWaitsOptions extends Omit<TargetSources, "planner"> {
  /** The host's own systemd units. Without it, none of them counts. */
  readonly hostUnits?: HostUnits;
  /** `--machine-ttl`, which is assumed for machines that do not record their TTL. */
  readonly ttlSeconds: number;
  /** `--restart-grace`: the time that a machine or a unit gets to return. */
  readonly graceSeconds: number;
  readonly log: Logger;
}

/** Maximum wait for an ordering-only dependency on another machine, in milliseconds. */
const EARLIER_MS = 90_000;
/** Maximum wait for the turn behind a dependency that is starting, in milliseconds. */
const STARTING_MS = 600_000;

/** Decides whether a loaded unit must wait for other units before it starts. */
export class StartWaits {
  /** The units whose WaitFor= conditions count without a quorum. */
  awaitable: readonly string[] = [];
  /** The machine's last registration. The record's own revision also rises when the TTL changes. */
  #registration = { atMs: 0, revision: 0 };
  readonly #options: StartWaitsOptions;
  readonly #workers: ReadonlyMap<string, UnitWorker>;
  readonly #templates: ConnectionTemplates;
  /** The time at which each unit began waiting for dependencies on other machines. */
  readonly #waitingSince = new Map<string, number>();
  /** The time at which each unit began waiting for conditions that only keep the order. */
  readonly #orderedSince = new Map<string, number>();
  /** The units that have resumed before their dependencies were healthy, with the time of that. */
  readonly #early = new Map<string, { conditions: readonly StartCondition[]; atMs: number }>();

  constructor(
    options: StartWaitsOptions,
    workers: ReadonlyMap<string, UnitWorker>,
    templates: ConnectionTemplates,
  ) {
    this.#options = options;
    this.#workers = workers;
    this.#templates = templates;
  }

  /** Call this once the view shows the machine's new registration. */
  noteRegistration(): void {
    const { view, machineId } = this.#options;
    const revision = view.machines.get(machineId)?.modRevision ?? 0;
    this.#registration = { atMs: performance.now(), revision };
  }

  /** Forgets the waits of units that this machine no longer has. */
  keepOnly(targets: ReadonlyMap<string, UnitTarget>): void {
    for (const since of [this.#waitingSince, this.#orderedSince, this.#early]) {
      for (const name of since.keys()) if (!targets.has(name)) since.delete(name);
    }
  }

  /** Counts the dependencies of an unstarted unit that belong to other machines. */
  neededElsewhere(name: string, { loaded }: UnitWorker): number {
    const { view, models, machineId } = this.#options;
    const file = loaded?.launch === undefined ? fileOn(view, name, machineId) : undefined;
    const model = file && models.get(name, file).model;
    const needed = model === undefined ? [] : namedBy(model, NEEDS);
    return needed.filter((other) => isElsewhere(other, machineId, view)).length;
  }

  /**
   * Whether an unstarted unit must wait for units on other machines that it requires or is ordered
   * after. A socket also waits for its service to stop, because a running service cannot be passed
   * the socket.
   */
  awaitsOthers(
    name: string,
    { loaded }: UnitWorker,
    targets: ReadonlyMap<string, UnitTarget>,
  ): boolean {
    const { view, models, machineId, log } = this.#options;
    const target = targets.get(name);
    const starts = target?.launch !== undefined && !target.finished;
    const isNext = starts && loaded !== undefined && loaded.launch === undefined;
    const model = isNext ? models.get(name, target).model : undefined;
    if (model === undefined) {
      this.#waitingSince.delete(name);
      this.#orderedSince.delete(name);
      return false;
    }
    // Otherwise BindsTo= would start a pod that is stopped or has conditions of its own.
    const pod = model.container?.pod?.unit;
    if (pod !== undefined && !this.#isRunning(pod)) return true;
    if (stoppedDependency(name, view, models)) return true;
    if (this.#awaitsConditions(model, target?.launch ?? "")) return true;
    const holder = model.socket?.service;
    const isLeaving = (one: string): boolean =>
      this.#workers.get(one)?.isLeaving ?? this.#templates.isLeaving(one);
    if (holder !== undefined && isLeaving(holder)) return true;
    const isSettled = (other: string): boolean => view.isSaved || targets.has(other);
    const { needed, earlier } = awaitedElsewhere(model, machineId, view, isSettled);
    const onHost = this.#options.hostUnits?.starting(model) ?? [];
    if (needed.length + earlier.length + onHost.length === 0) return false;
    const since = this.#waitingSince.get(name);
    const now = performance.now();
    if (since === undefined) {
      this.#waitingSince.set(name, now);
      log.info({ unit: name, needed, earlier, onHost }, "waiting for dependencies");
    }
    return needed.length > 0 || now - (since ?? now) < EARLIER_MS;
  }

  /**
   * Tells whether a unit that has resumed early must wait before it restarts. Its exit has shown that it needs
   * its dependencies, and more attempts would count as a crash loop.
   */
  holdsRestart(name: string): boolean {
    const { supervisor, graceSeconds } = this.#options;
    const early = this.#early.get(name);
    if (early === undefined || !unitStatus(supervisor, name)?.willRestart) return false;

    const isInGrace = performance.now() - early.atMs < graceSeconds * 1_000;
    const unmet = isInGrace ? this.#unmet(name, early.conditions) : [];
    return unmet.some((condition) => this.#prospectOf(condition) === "starting");
  }

  /** Every start also keeps its turn behind the dependencies of its completed jobs. See {@link waitOf}. */
  #awaitsConditions(model: UnitModel, launch: string): boolean {
    const { view, models, runs } = this.#options;
    const { name } = model.name;
    const wait = runs?.hasStarted(name, launch) ? "order" : waitOf(recordedRunOf(view, name));
    if (wait === "nothing") return false;

    const own = model.flotilla.waitFor ?? [];
    if (wait === "conditions" && this.#unmet(name, own).length > 0) return true;
    const jobs = completedJobsBefore(model, view, models);
    const ofJobs = jobs.flatMap(({ flotilla }) => flotilla.waitFor ?? []);
    if (wait === "conditions" || !restarts(model)) return this.#awaitsTurn(model, own, ofJobs);

    // As in Docker, it waits for no health check, because its dependency may need it to become healthy.
    if (this.#awaitsTurn(model, own.map(asStarted), ofJobs.map(asStarted))) return true;
    this.#early.set(name, { conditions: [...own, ...ofJobs], atMs: performance.now() });
    return false;
  }

  /** Waits for conditions only as long as they are likely to be met. */
  #awaitsTurn(
    model: UnitModel,
    own: readonly StartCondition[],
    ofJobs: readonly StartCondition[],
  ): boolean {
    const { graceSeconds, log } = this.#options;
    const { name } = model.name;
    const unmet = this.#unmet(name, [...own, ...ofJobs]);
    if (unmet.length === 0) return false;

    const now = performance.now();
    const waitedMs = now - this.#orderedSince.getOrInsert(name, now);
    // A container without a restart policy has one attempt, so it gives a dependency time to recover.
    const mayRecover: Prospect[] = restarts(model) ? ["unknown"] : ["unknown", "failing"];
    const limitMsOf = (condition: StartCondition): number => {
      const prospect = this.#prospectOf(condition);
      if (prospect === "starting") return STARTING_MS;
      return own.includes(condition) && mayRecover.includes(prospect) ? graceSeconds * 1_000 : 0;
    };
    if (unmet.some((condition) => waitedMs < limitMsOf(condition))) return true;

    log.warn({ unit: name, unmet }, "starting a unit without its dependencies");
    return false;
  }

  #prospectOf(condition: StartCondition): Prospect {
    return prospectOf(condition, this.#options.view, this.#options.models);
  }

  #unmet(unit: string, waitFor: readonly StartCondition[]): readonly StartCondition[] {
    const { view } = this.#options;
    const waiting = { flotilla: { waitFor } };
    if (view.isSaved) return awaitedOffline(waiting, view, this.awaitable);
    return unmetConditions(waiting, view, (writer) => this.#trustedRevision(unit, writer));
  }

  #isRunning(unit: string): boolean {
    if (this.#workers.get(unit)?.loaded?.launch === undefined) return false;
    return unitStatus(this.#options.supervisor, unit)?.active === "active";
  }

  /**
   * After a power loss the store still has the states from before it, until their leases expire. So
   * for one TTL of their writer, only states that are newer than this machine's registration satisfy WaitFor=.
   * A unit that was replaced since then has served until just now, and its clients are waiting.
   */
  #trustedRevision(unit: string, writer: string): number {
    const { atMs, revision } = this.#registration;
    const isRecent = performance.now() - atMs < (this.#ttlSecondsOf(writer) + 1) * 1_000;
    if (!isRecent) return 0;

    const hasJustServed = switchesOf(this.#options.view).some(
      (replacement) => replacement.unit === unit && replacement.revision > revision,
    );
    return hasJustServed ? 0 : revision;
  }

  #ttlSecondsOf(machine: string): number {
    const { view, ttlSeconds } = this.#options;
    const record = view.machines.get(machine)?.value;
    // A worker follows only the records of its peers.
    if (record === undefined) return longestTtlSeconds(view, ttlSeconds);
    return record.ttlSeconds ?? ttlSeconds;
  }
}

function asStarted(condition: StartCondition): StartCondition {
  return condition.state === "healthy" ? { ...condition, state: "started" } : condition;
}

/** Tells whether a unit starts again if it fails. */
function restarts({ service }: UnitModel): boolean {
  return service?.restart === "always" || service?.restart === "on-failure";
}
