import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import { drainConnections } from "./drain-connections.js";
import { acceptedConnections, hasClients } from "./tcp-sockets.js";

/** Records whether a container may get new connections. A withdrawal resolves when the cluster knows. */
export type ServingSink = (unit: string, isServing: boolean) => Promise<void>;

/** The dependencies of {@link ServingUnits}. */
export interface ServingUnitsOptions {
  readonly supervisor: Pick<Supervisor, "list" | "onChange">;
  /** Tells whether an active unit passes its health checks. */
  readonly isReady: (unit: string) => boolean;
  /** Tells whether a service address or an ingress route leads to a unit. */
  readonly isRouted: (unit: string) => boolean;
  /** Tells whether proxies may send to a unit for a while. Any unit of the cluster may share its host name. */
  readonly hasIngress?: (unit: string) => boolean;
  /** Waits until all machines have stopped sending connections to a withdrawn unit. */
  readonly drain?: (mainPid: number, isReplaced: () => boolean) => Promise<void>;
}

/** Decides which containers of this machine may get new connections. */
export class ServingUnits implements Disposable {
  readonly #options: ServingUnitsOptions;
  readonly #stopListening: () => void;
  /** The main process of each container that is active and has an address. */
  readonly #running = new Map<string, number>();
  readonly #withdrawals = new Map<string, Promise<void>>();
  #sink: ServingSink | undefined;
  #pause: ((unit: string) => Promise<void>) | undefined;
  #hasOtherReplica: (unit: string) => boolean = () => true;
  #listAddresses: () => readonly string[] = () => [];
  #arePortsTakenOver: (unit: string) => boolean = () => false;
  #areRoutesTakenOver: (unit: string) => boolean = () => false;

  constructor(options: ServingUnitsOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
    for (const status of options.supervisor.list()) this.#follow(status);
  }

  /**
   * Reports the present state and all later changes to `sink`, which must not reject.
   * `hasOtherReplica` tells whether another container serves one of a unit's service addresses.
   */
  reportTo(sink: ServingSink, hasOtherReplica?: (unit: string) => boolean): void {
    this.#sink = sink;
    if (hasOtherReplica !== undefined) this.#hasOtherReplica = hasOtherReplica;
    for (const unit of this.#running.keys()) this.refresh(unit);
  }

  /** Supplies the work of {@link pause}, which must not reject. */
  pauseWith(pause: (unit: string) => Promise<void>): void {
    this.#pause = pause;
  }

  /** Supplies the answer of {@link containerAddresses}. */
  listAddressesWith(list: () => readonly string[]): void {
    this.#listAddresses = list;
  }

  /** Returns the addresses of the containers that can reach those of this machine. */
  containerAddresses(): ReadonlySet<string> {
    return new Set(this.#listAddresses());
  }

  /** Supplies the answer of {@link arePortsTakenOver}. */
  checkPortsWith(check: (unit: string) => boolean): void {
    this.#arePortsTakenOver = check;
  }

  /** Tells whether another container serves the published ports of a container or pod. */
  arePortsTakenOver(unit: string): boolean {
    return this.#arePortsTakenOver(unit);
  }

  /** Supplies the answer of {@link areRoutesTakenOver}. */
  checkRoutesWith(check: (unit: string) => boolean): void {
    this.#areRoutesTakenOver = check;
  }

  /** Tells whether this machine knows another healthy backend for each of a unit's routes. */
  areRoutesTakenOver(unit: string): boolean {
    return this.#areRoutesTakenOver(unit);
  }

  /** Resolves once the new connections of a withdrawn unit wait for its successor. */
  async pause(unit: string): Promise<void> {
    // A container with published ports but no name was not withdrawn.
    await this.#sink?.(unit, false);
    await this.#pause?.(unit);
  }

  isServing(unit: string): boolean {
    return this.#running.has(unit) && !this.isWithdrawn(unit) && this.#options.isReady(unit);
  }

  /** Tells whether another container serves one of a unit's service addresses. */
  hasOtherReplica(unit: string): boolean {
    return this.#hasOtherReplica(unit);
  }

  isWithdrawn(unit: string): boolean {
    return this.#withdrawals.has(unit);
  }

  /** Call this if a unit's health has changed, or if it keeps running after {@link withdraw}. */
  refresh(unit: string): void {
    if (this.#running.has(unit)) this.report(unit);
  }

  /** Reports the state of any unit again. */
  report(unit: string): void {
    void this.#sink?.(unit, this.isServing(unit));
  }

  /** Takes a unit that is about to stop out of its services, and waits until that has taken effect. */
  withdraw(unit: string): Promise<void> {
    const { isRouted, hasIngress, drain = drainProcess } = this.#options;
    const pending = this.#withdrawals.get(unit);
    if (pending !== undefined) return pending;
    if (this.#sink === undefined || !this.isServing(unit) || !isRouted(unit)) {
      return Promise.resolve();
    }
    const mainPid = this.#running.get(unit)!;
    const isBackend = hasIngress?.(unit) ?? false;
    const withdrawal = this.#sink(unit, false)
      .then(() => drain(mainPid, () => isBackend || this.#hasOtherReplica(unit)))
      .finally(() => this.#withdrawals.delete(unit));
    this.#withdrawals.set(unit, withdrawal);
    return withdrawal;
  }

  /** Stops reporting. The last reported state stays, as a handover requires. */
  [Symbol.dispose](): void {
    this.#stopListening();
    this.#sink = undefined;
  }

  #follow({ name, active, address, mainPid }: UnitStatus): void {
    const isUp = active === "active" || active === "reloading";
    if (isUp && address !== undefined && mainPid > 0) {
      this.#running.set(name, mainPid);
      this.refresh(name);
    } else if (this.#running.delete(name)) {
      void this.#sink?.(name, false);
    }
  }
}

function drainProcess(pid: number, isReplaced: () => boolean): Promise<void> {
  return drainConnections({
    accepted: () => acceptedConnections(pid),
    hasClients: () => hasClients(pid),
    isReplaced,
  });
}
