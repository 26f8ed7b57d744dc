import type { MachineRecord } from "../../state/records.js";
import { moveToHandoverLease } from "./handover.js";
import { Heartbeats, type HeartbeatsOptions } from "./heartbeats.js";
import { LeaseSizing } from "./lease-sizing.js";
import { MachineLease } from "./machine-lease.js";
import { OwnRecord } from "./own-record.js";
import { Registration, type RegistrationOptions } from "./registration.js";

/** The settings of {@link MachinePresence}. */
export interface MachinePresenceOptions extends RegistrationOptions, HeartbeatsOptions {}

/**
 * The fields that may change while a machine is registered. Units are moved off a machine that is
 * not schedulable.
 */
export type MachineChanges = Partial<
  Pick<MachineRecord, "schedulable" | "metadata" | "capacity" | "name" | "capabilities" | "disk">
>;

/**
 * Registers the machine's record under a lease and keeps that lease alive. The rest of the daemon uses
 * this class, and not the parts that it connects.
 */
export class MachinePresence {
  /** Rejects if another live machine has this one's ID. The process must then exit. */
  readonly failed: Promise<never>;
  readonly #options: MachinePresenceOptions;
  readonly #record: OwnRecord;
  readonly #lease: MachineLease;
  readonly #registration: Registration;
  readonly #heartbeats: Heartbeats;

  constructor(options: MachinePresenceOptions) {
    const record = new OwnRecord(options);
    const lease = new MachineLease(record, options.ttlSeconds);
    const sizing = new LeaseSizing(options, record, lease);
    const parts = { record, lease, sizing };
    this.#options = options;
    this.#record = record;
    this.#lease = lease;
    this.#registration = new Registration(options, parts);
    this.#heartbeats = new Heartbeats(options, parts, this.#registration);
    this.failed = this.#heartbeats.failed;
  }

  /** The lease for all of this machine's keys. Undefined before registration and after expiry. */
  get lease(): bigint | undefined {
    return this.#lease.id;
  }

  /** The present TTL of the lease, or that of the last one. */
  get ttlSeconds(): number {
    return this.#lease.ttlSeconds;
  }

  /** The last error, while the machine is not registered. */
  get problem(): string | undefined {
    return this.#lease.current === undefined ? this.#lease.problem : undefined;
  }

  /** Milliseconds since the newest heartbeat that the store answered was sent. */
  get silentMs(): number {
    return this.#lease.silentMs;
  }

  /** Milliseconds until the lease expires if no further heartbeat succeeds. */
  get validMs(): number {
    return this.#lease.current?.validMs ?? 0;
  }

  /** Calls `listener` whenever the lease is extended. Returns an unsubscribe function. */
  onBeat(listener: () => void): () => void {
    return this.#lease.onBeat(listener);
  }

  /** Called with each new lease: after the first registration and after every loss. */
  onRegistered(listener: (lease: bigint) => void): void {
    this.#registration.onRegistered(listener);
  }

  /** Registers; rejects with `duplicate-machine` when another living machine has this ID. */
  async start(signal: AbortSignal): Promise<void> {
    await this.#registration.registerFirst(signal);
    this.#heartbeats.start();
  }

  /**
   * Updates the machine's record. If the store is unreachable, this may reject, but the change is
   * still written as soon as possible.
   */
  async update(changes: MachineChanges, signal: AbortSignal): Promise<void> {
    this.#record.change(changes);
    await this.#record.publish(this.lease, signal);
  }

  /** Replaces the capabilities that start with `prefix`. The next heartbeat publishes a change. */
  advertise(prefix: string, names: readonly string[]): void {
    const { capabilities: current = [] } = this.#record.value;
    const capabilities = [...current.filter((name) => !name.startsWith(prefix)), ...names].sort();
    if (capabilities.join() !== current.join()) this.#record.change({ capabilities });
  }

  /**
   * Revokes the previous process's lease, which deletes the keys that this process has not
   * rewritten.
   */
  forgetPredecessor(): Promise<void> {
    return this.#registration.forgetPredecessor();
  }

  /**
   * Keeps the machine registered for `seconds`, so that the next flotillad can take over. `move`
   * must reattach the machine's keys to the lease that it receives. Resolves to the remaining time
   * in milliseconds. Rejects if the cluster has marked the machine as down meanwhile.
   */
  async handOver(seconds: number, move: (lease: bigint) => Promise<void>): Promise<number> {
    await this.#heartbeats.stop();
    const { store, keys } = this.#options;
    const signal = AbortSignal.timeout(Math.ceil(this.validMs));
    return moveToHandoverLease({ store, keys, record: this.#record, seconds, move, signal });
  }

  /** Deregisters the machine immediately, for a clean shutdown. */
  async leave(): Promise<void> {
    await this.#heartbeats.stop();
    const lease = this.#lease.current;
    this.#lease.current = undefined;
    await this.forgetPredecessor();
    await lease?.revoke(AbortSignal.timeout(2_000));
  }
}
