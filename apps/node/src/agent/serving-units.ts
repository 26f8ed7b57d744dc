import { setTimeout as sleep } from "node:timers/promises";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";

/** Records whether a container may get new connections. Resolves when the cluster knows. */
export type ServingSink = (unit: string, isServing: boolean) => Promise<void>;

/** The dependencies of {@link ServingUnits}. */
export interface ServingUnitsOptions {
  readonly supervisor: Pick<Supervisor, "list" | "onChange">;
  /** Tells whether an active unit passes its health checks. */
  readonly isReady: (unit: string) => boolean;
  /** Tells whether a service address or an ingress route leads to a unit. */
  readonly isRouted: (unit: string) => boolean;
  /** Waits until all machines have stopped sending connections to a withdrawn unit. */
  readonly drain?: () => Promise<void>;
}

/** The time that other machines get to see a change and update their rules, in milliseconds. */
const DRAIN_MS = 1_000;

/** Decides which containers of this machine may get new connections. */
export class ServingUnits implements Disposable {
  readonly #options: ServingUnitsOptions;
  readonly #stopListening: () => void;
  /** The containers that are active and have an address. */
  readonly #running = new Set<string>();
  readonly #withdrawals = new Map<string, Promise<void>>();
  #sink: ServingSink | undefined;

  constructor(options: ServingUnitsOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
    for (const status of options.supervisor.list()) this.#follow(status);
  }

  /** Reports the present state and all later changes to `sink`, which must not reject. */
  reportTo(sink: ServingSink): void {
    this.#sink = sink;
    for (const unit of this.#running) this.refresh(unit);
  }

  isServing(unit: string): boolean {
    return this.#running.has(unit) && !this.isWithdrawn(unit) && this.#options.isReady(unit);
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
    const { isRouted, drain = () => sleep(DRAIN_MS) } = this.#options;
    const pending = this.#withdrawals.get(unit);
    if (pending !== undefined) return pending;
    if (this.#sink === undefined || !this.isServing(unit) || !isRouted(unit)) {
      return Promise.resolve();
    }
    const withdrawal = this.#sink(unit, false)
      .then(drain)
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
      this.#running.add(name);
      this.refresh(name);
    } else if (this.#running.delete(name)) {
      void this.#sink?.(name, false);
    }
  }
}
