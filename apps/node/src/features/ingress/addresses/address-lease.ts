import { messageOf } from "@flotilla/internal";
import { type Compare, type KeyValue, KvError } from "@flotilla/kv";
import type { Logger } from "pino";
import type { RegistryKeys } from "../../../state/keys.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import type { Versioned } from "../../../state/view/cluster-view.js";
import { isThere, noneUnder, putOp, unchanged } from "../../../state/writes/registry.js";
import { runUntilSuccess } from "./holder-command.js";
import { announceAddress, expireAddress, type Link, setAddress } from "./links.js";

/** Longer than a machine's lease, so that an election in the store does not drop the address. */
const LEASE_SECONDS = 10;
/** The lease while no flotillad runs. It equals the time for which units wait to be adopted. */
const HANDOVER_SECONDS = 60;
const RENEW_MS = 1_500;
/** The kernel removes an address up to a second late, and `ip` needs time to start. */
const MARGIN_MS = 1_500;

type Holder = Records["ingressHolder"];

/** Options of {@link AddressLease}. */
export interface AddressLeaseOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly address: string;
  readonly machineId: string;
  /** The environment of the user's command. */
  readonly variables: Readonly<Record<string, string>>;
  /** Called when there is something to write to the store. */
  readonly wake: () => void;
  readonly log: Logger;
}

/**
 * This machine's hold on one address. The address's lifetime in the kernel always ends before the lease
 * does, so two machines never have it. Calls must not overlap.
 */
export class AddressLease {
  readonly #options: AddressLeaseOptions;
  readonly #key: string;
  #lease: { readonly id: bigint; readonly revision: number; renewedAt: number } | undefined;
  #record: Holder;
  #stored: Holder | undefined;
  /** The interface that has the address, and the renewal that gave it its lifetime. */
  #applied: { readonly link: string; readonly renewedAt: number } | undefined;
  #command: { readonly text: string; readonly stop: AbortController } | undefined;
  #expiry: NodeJS.Timeout | undefined;

  constructor(options: AddressLeaseOptions) {
    this.#options = options;
    this.#key = options.keys.of("ingressHolder", `${options.address}/${options.machineId}`);
    this.#record = { machine: options.machineId };
  }

  /** The revision at which this process became the holder. Undefined if it is not the holder. */
  get since(): number | undefined {
    return this.#lease?.revision;
  }

  /** Claims a free address, or takes over `own`, the record of an earlier flotillad. Returns the revision. */
  async acquire(own: Versioned<Holder> | undefined, signal: AbortSignal): Promise<number> {
    const { store, keys, address, machineId, log } = this.#options;
    // After a handover the lifetime is longer than the new lease.
    if (own !== undefined) await expireAddress(address, lifetime(LEASE_SECONDS * 1_000));
    const renewedAt = performance.now();
    const { id } = await store.leaseGrant(LEASE_SECONDS, { signal });
    const record = own?.value ?? { machine: machineId };
    const compare = own
      ? [unchanged(this.#key, own.modRevision)]
      : [noneUnder(keys.of("ingressHolder", `${address}/`))];
    const { succeeded, revision } = await this.#write(compare, record, id, signal);
    if (!succeeded) return revision;
    log.info({ address }, "holding a floating address");
    this.#record = record;
    this.#lease = { id, revision, renewedAt };
    this.#armExpiry(renewedAt);
    return revision;
  }

  /** Renews the lease when it is due, then applies the address and runs the command. */
  async keep(
    link: Link | undefined,
    command: string | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const lease = this.#lease;
    if (lease === undefined) return;
    const now = performance.now();
    if (now - lease.renewedAt >= RENEW_MS) {
      try {
        await this.#options.store.leaseKeepAlive(lease.id, { signal });
      } catch (error) {
        if (KvError.is(error) && error.code === "lease-not-found") return await this.drop();
        throw error;
      }
      lease.renewedAt = now;
      this.#armExpiry(now);
    }
    if (link !== undefined) await this.#apply(link, lease.renewedAt);
    this.#runCommand(command);
    if (this.#record === this.#stored) return;
    await this.#write([isThere(this.#key)], this.#record, lease.id, signal);
  }

  /** Removes the address from this machine, and leaves the record to its lease. */
  async drop(): Promise<void> {
    const { address, log } = this.#options;
    if (this.#lease !== undefined) log.info({ address }, "no longer holding a floating address");
    this.#stop();
    await expireAddress(address);
  }

  /** Removes the address from this machine, then lets another one claim it. Returns the revision. */
  async release(signal: AbortSignal): Promise<number> {
    await this.drop();
    return (await this.#options.store.delete(this.#key, { signal })).revision;
  }

  /** Keeps the address on this machine until the next flotillad has started. */
  async handOver(signal: AbortSignal): Promise<void> {
    const { store, address } = this.#options;
    const [wasHeld, link] = [this.#lease !== undefined, this.#applied?.link];
    this.#stop();
    if (!wasHeld) return;
    const endsAt = performance.now() + HANDOVER_SECONDS * 1_000;
    const { id } = await store.leaseGrant(HANDOVER_SECONDS, { signal });
    const { succeeded } = await this.#write([isThere(this.#key)], this.#record, id, signal);
    if (succeeded && link) await setAddress(address, link, lifetime(endsAt - performance.now()));
  }

  async #write(compare: Compare[], record: Holder, lease: bigint, signal: AbortSignal) {
    const success = [putOp(this.#key, encodeRecord("ingressHolder", record), lease)];
    const result = await this.#options.store.txn({ compare, success }, { signal });
    if (result.succeeded) this.#stored = record;
    return result;
  }

  async #apply({ name, usesArp }: Link, renewedAt: number): Promise<void> {
    const { address, log } = this.#options;
    const before = this.#applied;
    if (before?.link === name && before.renewedAt === renewedAt) return;
    if (before !== undefined && before.link !== name) await expireAddress(address);
    const seconds = lifetime(renewedAt + LEASE_SECONDS * 1_000 - performance.now());
    if (seconds < 1) return;
    await setAddress(address, name, seconds);
    this.#applied = { link: name, renewedAt };
    if (before?.link === name || !usesArp) return;
    announceAddress(address, name).catch((error: unknown) => {
      log.warn({ address, reason: messageOf(error) }, "cannot announce a floating address");
    });
  }

  #runCommand(command: string | undefined): void {
    const { machineId: machine, address, variables, wake, log } = this.#options;
    if (command !== undefined && command === this.#command?.text) return;
    this.#stopCommand();
    if (command === this.#record.ran && this.#record.error === undefined) return;
    this.#record = { machine };
    if (command === undefined) return;
    this.#command = { text: command, stop: new AbortController() };
    const onResult = (error: string | undefined): void => {
      if (error !== undefined) log.warn({ address, reason: error }, "the address's command failed");
      this.#record = error === undefined ? { machine, ran: command } : { machine, error };
      wake();
    };
    void runUntilSuccess({ command, variables, signal: this.#command.stop.signal, onResult });
  }

  /** If the lease is not renewed, the command must not continue after another machine has taken over. */
  #armExpiry(renewedAt: number): void {
    clearTimeout(this.#expiry);
    const ms = renewedAt + LEASE_SECONDS * 1_000 - MARGIN_MS - performance.now();
    this.#expiry = setTimeout(() => {
      this.#options.log.warn({ address: this.#options.address }, "cannot renew a floating address");
      this.#stopCommand();
      this.#applied = undefined;
    }, ms);
  }

  #stopCommand(): void {
    this.#command?.stop.abort();
    this.#command = undefined;
  }

  #stop(): void {
    clearTimeout(this.#expiry);
    this.#stopCommand();
    this.#lease = undefined;
    this.#applied = undefined;
  }
}

/** The kernel lifetime, in whole seconds, of an address whose lease lasts this much longer. */
function lifetime(remainingMs: number): number {
  return Math.floor((remainingMs - MARGIN_MS) / 1_000);
}
