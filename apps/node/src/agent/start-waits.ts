import { NEEDS, namedBy } from "@flotilla/units";
import type { Logger } from "pino";
import { awaitedElsewhere, isElsewhere } from "../state/dependencies.js";
import { fileOn } from "../state/file-on.js";
import { unmetConditions } from "../state/start-conditions.js";
import type { ConnectionTemplates } from "./connection-templates.js";
import type { HostUnits } from "./host-units.js";
import { waitsOffline } from "./offline-plan.js";
import { unitStatus } from "./unit-status.js";
import type { TargetSources } from "./unit-targets.js";
import type { UnitTarget, UnitWorker } from "./unit-worker.js";

/** The parts of the daemon that {@link StartWaits} uses. */
export interface StartWaitsOptions extends Omit<TargetSources, "planner"> {
  /** The host's own systemd units. Without it, none of them counts. */
  readonly hostUnits?: HostUnits;
  /** The TTL of the machine's lease. Nothing new starts after this long without a heartbeat. */
  readonly ttlSeconds: number;
  readonly log: Logger;
}

/** Maximum wait for an ordering-only dependency on another machine, in milliseconds. */
const EARLIER_MS = 90_000;

/** Decides whether a loaded unit must wait for other units before it starts. */
export class StartWaits {
  /** The units whose WaitFor= conditions count without a quorum. */
  awaitable: readonly string[] = [];
  /** When the view was refreshed after the machine's registration, from `performance.now()`. */
  registeredAt = 0;
  readonly #options: StartWaitsOptions;
  readonly #workers: ReadonlyMap<string, UnitWorker>;
  readonly #templates: ConnectionTemplates;
  /** The time at which each unit began waiting for dependencies on other machines. */
  readonly #heldSince = new Map<string, number>();

  constructor(
    options: StartWaitsOptions,
    workers: ReadonlyMap<string, UnitWorker>,
    templates: ConnectionTemplates,
  ) {
    this.#options = options;
    this.#workers = workers;
    this.#templates = templates;
  }

  /** Forgets the waits of units that this machine no longer has. */
  keepOnly(targets: ReadonlyMap<string, UnitTarget>): void {
    for (const name of this.#heldSince.keys()) if (!targets.has(name)) this.#heldSince.delete(name);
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
      this.#heldSince.delete(name);
      return false;
    }
    // Otherwise BindsTo= would start a pod that is stopped or has conditions of its own.
    const pod = model.container?.pod?.unit;
    if (pod !== undefined && !this.#isRunning(pod)) return true;
    const isUnmet = view.isSaved
      ? waitsOffline(model, view, this.awaitable)
      : unmetConditions(model, view, this.#trustedRevision()).length > 0;
    if (isUnmet) return true;
    const holder = model.socket?.service;
    const isLeaving = (one: string): boolean =>
      this.#workers.get(one)?.isLeaving ?? this.#templates.isLeaving(one);
    if (holder !== undefined && isLeaving(holder)) return true;
    const isSettled = (other: string): boolean => view.isSaved || targets.has(other);
    const { needed, earlier } = awaitedElsewhere(model, machineId, view, isSettled);
    const onHost = this.#options.hostUnits?.starting(model) ?? [];
    if (needed.length + earlier.length + onHost.length === 0) return false;
    const since = this.#heldSince.get(name);
    const now = performance.now();
    if (since === undefined) {
      this.#heldSince.set(name, now);
      log.info({ unit: name, needed, earlier, onHost }, "waiting for dependencies");
    }
    return needed.length > 0 || now - (since ?? now) < EARLIER_MS;
  }

  #isRunning(unit: string): boolean {
    if (this.#workers.get(unit)?.loaded?.launch === undefined) return false;
    return unitStatus(this.#options.supervisor, unit)?.active === "active";
  }

  /**
   * After a power loss the store still has the states from before it, until their leases expire. So
   * for one TTL, only states that are newer than this machine's registration satisfy WaitFor=.
   */
  #trustedRevision(): number {
    const { view, machineId, ttlSeconds } = this.#options;
    const isRecent = performance.now() - this.registeredAt < (ttlSeconds + 1) * 1_000;
    return isRecent ? (view.machines.get(machineId)?.modRevision ?? 0) : 0;
  }
}
