import { isDeepStrictEqual } from "node:util";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { backgroundTask } from "../../../background-task.js";
import type { Config } from "../../../config/options.js";
import { withLimit } from "../../../limited.js";
import { PassLoop } from "../../../pass-loop.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { isTrial } from "../../../state/membership/trial.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { AddressLease } from "./address-lease.js";
import { placeAddress, shouldHold } from "./decisions.js";
import { hasUsableArping, type Link, readLinks } from "./links.js";
import { candidatesOf, type Fitness, holderOf } from "./records.js";

const PASS_MS = 2_000;
/** A store call that takes longer is repeated, because it may have gone to a dead leader. */
const STORE_MS = 2_000;
const RETRY_MS = 250;
const LINKS_MS = 10_000;

/** The parts of the daemon that {@link MachineAddresses} uses. */
export interface MachineAddressesOptions {
  readonly config: Config;
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly machineId: string;
  /** The machine's lease. */
  readonly lease: () => bigint | undefined;
  /** The reason why this machine's Caddy does not serve the cluster's routes. */
  readonly proxyProblem: () => string | undefined;
  readonly log: Logger;
}

/**
 * Claims, keeps and releases floating addresses on an ingress machine. The machines compete in the
 * store, so a failover does not wait for the engine.
 */
export class MachineAddresses {
  readonly #options: MachineAddressesOptions;
  readonly #leases = new Map<string, AddressLease>();
  /** The last settings that could be read, by address. */
  readonly #wanted = new Map<string, Records["ingressAddress"]>();
  readonly #closing = new AbortController();
  readonly #loop: PassLoop;
  readonly #stopListening: () => void;
  #host = { links: [] as Link[], hasArping: false, readAt: Number.NEGATIVE_INFINITY };
  #healthyAt = performance.now();
  /** The last pass found no floating address in the cluster. */
  #isUnused = false;

  constructor(options: MachineAddressesOptions) {
    this.#options = options;
    this.#loop = new PassLoop({
      task: "check the floating addresses",
      pass: () => this.#pass(),
      intervalMs: PASS_MS,
      log: options.log,
      rest: { when: () => this.#isUnused, until: [options.view] },
    });
    this.#stopListening = options.view.onChange(() => this.#loop.wake());
    this.#loop.wake();
  }

  /** Releases the addresses, or in a handover keeps them for the next flotillad. */
  async close(): Promise<void> {
    this.#stopListening();
    this.#closing.abort();
    await this.#loop[Symbol.asyncDispose]();
    // A machine that shuts down has revoked its lease by now.
    const isHandover = this.#options.lease() !== undefined;
    const signal = AbortSignal.timeout(STORE_MS);
    const held = [...this.#leases.values()].filter(({ since }) => since !== undefined);
    await Promise.all(held.map((one) => (isHandover ? one.handOver(signal) : one.release(signal))));
  }

  async #pass(): Promise<void> {
    const { view, log } = this.#options;
    const wanted = this.#updateWanted();
    const holders = view.records.ingressHolder;
    const claimed = [...holders.keys()].map((key) => key.split("/")[0] ?? "");
    const addresses = [...new Set([...wanted.keys(), ...claimed, ...this.#leases.keys()])];
    this.#isUnused = addresses.length === 0 && view.records.ingressCandidate.size === 0;
    if (this.#isUnused) return;
    await this.#observeHost();
    const health = this.#health();
    if (health.state === "ready") this.#healthyAt = performance.now();
    const assessed = [...wanted].map(
      ([address, settings]) => [address, this.#assess(address, settings, health)] as const,
    );
    const byAddress = new Map(assessed);
    const report = Object.fromEntries(assessed.map(([address, { fitness }]) => [address, fitness]));
    const results = await withLimit(this.#closing.signal, STORE_MS, (signal) =>
      Promise.allSettled([
        ...addresses.map((address) => this.#reconcile(address, byAddress.get(address), signal)),
        this.#publish(report, signal),
      ]),
    ).catch((): PromiseSettledResult<void>[] => []);
    const failed = results.find((result) => result.status === "rejected");
    if (this.#closing.signal.aborted) return;

    const task = backgroundTask(log, "update floating addresses");
    if (failed === undefined) return task.succeeded();
    task.failed(failed.reason);
    setTimeout(() => this.#loop.wake(), RETRY_MS).unref();
  }

  /** Returns the cluster's addresses. One whose record has become unreadable stays as it was. */
  #updateWanted(): ReadonlyMap<string, Records["ingressAddress"]> {
    const { view } = this.#options;
    for (const address of this.#wanted.keys()) {
      if (view.isAbsent("ingressAddress", address)) this.#wanted.delete(address);
    }
    for (const [address, { value }] of view.records.ingressAddress)
      this.#wanted.set(address, value);
    return this.#wanted;
  }

  async #observeHost(): Promise<void> {
    const readAt = performance.now();
    if (readAt - this.#host.readAt < LINKS_MS) return;
    const hasArping = this.#host.hasArping || (await hasUsableArping());
    this.#host = { links: await readLinks(), hasArping, readAt };
  }

  #health(): Fitness {
    const { view, machineId, proxyProblem } = this.#options;
    const { schedulable, availability } = view.machines.get(machineId)?.value ?? {};
    if (schedulable === false) return { state: "leaving", reason: "it is shutting down" };
    if (availability === "draining") return { state: "leaving", reason: "it is drained" };
    const reason = proxyProblem();
    return reason === undefined ? { state: "ready" } : { state: "unhealthy", reason };
  }

  #assess(address: string, settings: Records["ingressAddress"], health: Fitness): Assessment {
    const { config, view } = this.#options;
    const unable = (reason: string): Assessment => ({ fitness: { state: "unable", reason } });
    if (isTrial(view)) return unable("this cluster is a trial restore");
    const placement = placeAddress(address, settings, this.#host.links);
    if ("problem" in placement) return unable(placement.problem);
    const { link } = placement;
    if (link?.usesArp && !this.#host.hasArping && settings.command === undefined) {
      return unable("the arping of iputils is not on PATH; install the package iputils-arping");
    }
    for (const option of ["ingress-http", "ingress-https"] as const) {
      if (link === undefined || /^(0\.0\.0\.0|\[::\])?:/.test(config[option])) continue;
      return unable(`--${option} names one address; use :PORT`);
    }
    return { fitness: health, link, command: settings.command };
  }

  /** `assessed` is undefined if the address was removed from the cluster. */
  async #reconcile(
    address: string,
    assessed: Assessment | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { view, machineId } = this.#options;
    const lease = this.#leaseOf(address);
    // Without the store, only an existing lease can be renewed.
    if (lease.since === undefined && !view.connected) return;
    const holder = holderOf(view, address);
    const own = holder?.value.machine === machineId ? holder : undefined;
    if (lease.since !== undefined && own === undefined) {
      // The view may not show this machine's claim yet.
      if (view.revision < lease.since) await view.refresh({ signal });
      if (holderOf(view, address)?.value.machine !== machineId) await lease.drop();
      return this.#loop.wake();
    }
    const wantsIt =
      assessed !== undefined &&
      shouldHold({
        holder: holder && (own ? "self" : "other"),
        own: assessed.fitness.state,
        unfitMs: performance.now() - this.#healthyAt,
        isOtherReady: candidatesOf(view, address).some(
          ([machine, { state }]) => machine !== machineId && state === "ready",
        ),
      });
    if (!wantsIt) {
      if (own !== undefined) await view.reaches(await lease.release(signal), signal);
      if (assessed === undefined) this.#leases.delete(address);
      return;
    }
    const revision = lease.since ?? (await lease.acquire(own, signal));
    await lease.keep(assessed.link, assessed.command, signal);
    if (view.revision < revision) await view.reaches(revision, signal);
  }

  #leaseOf(address: string): AddressLease {
    const { config, machineId } = this.#options;
    const variables = {
      FLOTILLA_ADDRESS: address,
      FLOTILLA_MACHINE_ID: machineId,
      FLOTILLA_MACHINE_NAME: config.name,
      FLOTILLA_MACHINE_IP: config["public-ip"],
    };
    const { store, keys, log } = this.#options;
    const wake = (): void => this.#loop.wake();
    const lease =
      this.#leases.get(address) ??
      new AddressLease({ store, keys, machineId, log, address, variables, wake });
    this.#leases.set(address, lease);
    return lease;
  }

  async #publish(addresses: Record<string, Fitness>, signal: AbortSignal): Promise<void> {
    const { store, keys, view, machineId } = this.#options;
    const lease = this.#options.lease();
    if (lease === undefined || !view.connected) return;
    const key = keys.of("ingressCandidate", machineId);
    const known = view.records.ingressCandidate.get(machineId)?.value;
    const record = encodeRecord("ingressCandidate", { addresses });
    if (Object.keys(addresses).length === 0) {
      if (known) await view.reaches((await store.delete(key, { signal })).revision, signal);
    } else if (!isDeepStrictEqual(known, JSON.parse(record))) {
      await view.reaches((await store.put(key, record, { lease, signal })).revision, signal);
    }
  }
}

/** Whether and how this machine would hold an address. */
interface Assessment {
  readonly fitness: Fitness;
  readonly link?: Link | undefined;
  readonly command?: string | undefined;
}
