import { type HostNetwork, type HostState, HostWatch } from "@flotilla/network";
import { gatewayAddress } from "@flotilla/network/internal";
import type { PreparedNetwork } from "@flotilla/supervisor";
import { backgroundTask } from "../../background-task.js";
import type { Records } from "../../state/records.js";
import type { AttachRequest } from "./attach-request.js";
import { type Attachment, hasOtherReplica } from "./attachments.js";
import { LocalAttachments } from "./local-attachments.js";
import { NetworkSync, type NetworkSyncOptions } from "./network-sync.js";
import { restartRelays } from "./relays.js";
import { Reservations } from "./reservations.js";
import { endpointsOf, mainAddressOf } from "./subnets/endpoints.js";
import { parentCapabilities } from "./subnets/parents.js";

/** The parts of the daemon that {@link MachineNetwork} uses. */
export type MachineNetworkOptions = Omit<
  NetworkSyncOptions,
  "attachments" | "onChange" | "onBatch" | "onGateway"
>;

/** The longest time until a change by another program is repaired. Changes within it share one repair. */
const REPAIR_MS = 15_000;
/** How long a caller waits for the store. The write is retried after that. */
const STORE_WAIT_MS = 2_000;

/** Connects this machine's containers to the container network, and keeps them connected. */
export class MachineNetwork {
  /** A capability for each interface that can be the parent of a macvlan or ipvlan network. */
  parents: readonly `parent.${string}`[] = parentCapabilities();
  readonly #options: MachineNetworkOptions;
  readonly #attachments: LocalAttachments;
  readonly #reservations: Reservations;
  readonly #sync: NetworkSync;
  readonly #watch = new HostWatch();
  readonly #listeners = new Set<() => void>();
  readonly #batchListeners: (() => void)[] = [];
  readonly #gatewayListeners: ((gateway: string) => Promise<void>)[] = [];
  /** The names that this process attached or adopted. */
  readonly #claimed = new Set<string>();
  /** The names that `attach` has not finished connecting. */
  readonly #connecting = new Set<string>();
  #repair: NodeJS.Timeout | undefined;
  #needsRepair = false;
  #isUp: (unit: string) => boolean = () => true;

  constructor(options: MachineNetworkOptions) {
    const { config, store, keys, view, machineId, stateDirectory, log } = options;
    const attachments = new LocalAttachments(stateDirectory);
    this.#options = options;
    this.#attachments = attachments;
    this.#reservations = new Reservations({
      view,
      machineId,
      attachments,
      observePeer: async () => {
        await this.#observe({ repair: false });
        return this.#sync.peer;
      },
    });
    this.#sync = new NetworkSync({
      config,
      store,
      keys,
      view,
      machineId,
      stateDirectory,
      log,
      attachments,
      routedPorts: options.routedPorts,
      onChange: () => this.#notify(),
      onBatch: () => {
        for (const listener of this.#batchListeners) listener();
      },
      onGateway: async (gateway) => {
        for (const listener of this.#gatewayListeners) await listener(gateway);
      },
    });
    void this.#sync.started
      .then(() => {
        const task = backgroundTask(log, "repair the container network");
        this.#repair = setInterval(() => void task.watch(this.#check()), REPAIR_MS);
        this.#watch.onForwardingChange(() => void task.watch(this.#observe({ repair: true })));
      })
      .catch(() => undefined);
  }

  /** The machines that run containers and do not answer through the tunnel. */
  get unreachable(): ReadonlySet<string> {
    return this.#sync.tunnel.unreachable;
  }

  /** The last state that was applied to the kernel. */
  get applied(): HostState | undefined {
    return this.#sync.applied;
  }

  /** The error that keeps this machine from connecting containers. */
  get failure(): unknown {
    return this.#sync.failure;
  }

  /** This machine's attachments. Unlike the view, they are always current. */
  local(): Attachment[] {
    return this.#attachments.on(this.#options.machineId);
  }

  /** Calls back when `local()`, `unreachable`, `parents` or `failure` may have changed. Returns how to stop. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Calls back for each batch of changes to the cluster's network records; see `ChangeBatches`. */
  onBatch(listener: () => void): void {
    this.#batchListeners.push(listener);
  }

  /** Calls back when the host has a new gateway address, before a container uses it. Register before the daemon is up. */
  onGateway(listener: (gateway: string) => Promise<void>): void {
    this.#gatewayListeners.push(listener);
  }

  /** Supplies what is known only once the daemon is up, and releases the attachments of units that have ended. */
  up(facts: { readonly apiPort: number; readonly isUp: (unit: string) => boolean }): void {
    this.#sync.boundPorts = [facts.apiPort];
    this.#isUp = facts.isUp;
    void this.#sync.started
      .then(() => this.#releaseEnded().then(() => this.#observe({ repair: false })))
      .catch(() => undefined);
  }

  /** Creates a container's network namespace, and resolves once its traffic can flow. */
  async attach(request: AttachRequest): Promise<PreparedNetwork> {
    const { name } = request;
    const { host, kernel } = await this.#sync.started;
    if (this.#attachments.all.has(name)) await this.detach(name);
    const subnet = await this.#sync.subnetFor(request);
    this.#claimed.add(name);
    this.#connecting.add(name);
    try {
      const record = await this.#reservations.reserve(request, subnet, this.#sync.peer);
      this.#notify();
      // Creating the namespace takes longest, so it starts first.
      const { userNamespace, sysctlNames: sysctls, loopbackResolver } = request;
      const owner = { delegate: userNamespace !== "host", sysctls, loopbackResolver };
      const extras = { endpoints: endpointsOf(request.networks), ipv6Ports: record.ipv6Ports };
      const steps = [
        host.connect({ ...record, networks: [] }, { ...owner, ...extras }),
        kernel.sync(),
      ];
      this.#sync.wake();
      await Promise.allSettled(steps);
      await Promise.all(steps);
      return prepared(host, record);
    } catch (error) {
      await this.detach(name).catch(() => undefined);
      throw error;
    } finally {
      this.#connecting.delete(name);
    }
  }

  /** Takes over the attachment of a running container. Returns undefined if it has none. */
  async adopt(name: string): Promise<PreparedNetwork | undefined> {
    this.#claimed.add(name);
    const { host } = await this.#sync.started;
    const record = this.#attachments.all.get(name);
    this.#notify();
    return record && prepared(host, record);
  }

  /** Returns the attachment that another unit has made. */
  async find(name: string): Promise<PreparedNetwork | undefined> {
    const started = await this.#sync.started.catch(() => undefined);
    const record = this.#attachments.all.get(name);
    return started && record && prepared(started.host, record);
  }

  /** Removes a container's link, namespace, rules and record. */
  async detach(name: string): Promise<void> {
    const { host, kernel } = await this.#sync.started;
    this.#claimed.delete(name);
    const record = this.#attachments.all.get(name);
    if (record?.networks.some(({ own }) => own?.driver)) await host.removeUplinks(record.address);
    const address = this.#attachments.all.get(name)?.address;
    if (address === undefined) return;
    await this.#reservations.release(address, () => {
      this.#set(name, undefined);
      return kernel.sync();
    });
  }

  /** Sets whether a unit gets new connections. A withdrawal resolves when the cluster knows, or after 2 s. */
  async setServing(unit: string, healthy: boolean): Promise<void> {
    await this.#sync.started.catch(() => undefined);
    const record = this.#attachments.all.get(unit);
    if (record === undefined) return;
    const { listens: _, ...lasting } = record;
    if (record.healthy !== healthy) this.#set(unit, { ...lasting, healthy });
    if (!healthy) await briefly(this.#sync.flush());
  }

  /** Resolves once a withdrawn unit that is being replaced gets no connections that could wait instead. */
  async pause(unit: string): Promise<void> {
    if (!this.#attachments.all.has(unit)) return;
    const { kernel } = await this.#sync.started;
    if (this.applied?.peers.length) this.#sync.pauses.closeToOtherMachines(unit);
    await briefly(kernel.sync());
  }

  /** Ends the pause of a unit that is not healthy yet. A member of a cluster may need its peers first. */
  admitClients(unit: string): void {
    const record = this.#attachments.all.get(unit);
    if (record?.healthy === false) this.#set(unit, { ...record, listens: true });
  }

  /** Tells whether another container serves one of a unit's service addresses. */
  hasOtherReplica(unit: string): boolean {
    const own = this.local().find((each) => each.unit === unit);
    return hasOtherReplica(this.#options.view, own);
  }

  /** Reads the host's routes now, and resolves once the store has them. */
  async publishRoutes(): Promise<void> {
    await this.#sync.started;
    await this.#observe({ repair: false });
    await this.#sync.flush();
  }

  /** Resolves once the store has this machine's records, or after a short wait. */
  async published(): Promise<void> {
    await briefly(this.#sync.started.then(() => this.#sync.flush()));
  }

  /** Leaves the kernel's state in place for running containers and for the next daemon. */
  async close(): Promise<void> {
    const closed = this.#sync.close();
    await this.#sync.started.catch(() => undefined);
    clearInterval(this.#repair);
    this.#watch[Symbol.dispose]();
    await closed;
  }

  /** Runs no program unless links, routes or another program's rules have changed, or the last attempt has failed. */
  async #check(): Promise<void> {
    const { host } = await this.#sync.started;
    const hasChanged = this.#watch.takeChange(host.transactions);
    if (hasChanged || this.failure !== undefined) this.#needsRepair = true;
    await this.#releaseEnded();
    await this.#restartRelays();
    await this.#sync.resolveStore();
    this.#sync.checkSubnets();
    if (!this.#needsRepair) return;
    await this.#observe({ repair: true });
    this.#needsRepair = false;
  }

  /** Releases the attachments of units that ended while no daemon ran. */
  async #releaseEnded(): Promise<void> {
    for (const unit of [...this.#attachments.all.keys()]) {
      if (!this.#claimed.has(unit) && !this.#isUp(unit)) await this.detach(unit);
    }
  }

  async #restartRelays(): Promise<void> {
    const { host } = await this.#sync.started;
    const connected = this.local().filter(({ unit }) => !this.#connecting.has(unit));
    await restartRelays(host, connected, this.#options.log);
  }

  async #observe(options: { readonly repair: boolean }): Promise<void> {
    await this.#sync.observe(options);
    const before = this.parents.join();
    this.parents = parentCapabilities();
    if (this.parents.join() !== before) this.#notify();
  }

  #set(unit: string, record: Records["attachment"] | undefined): void {
    this.#attachments.set(unit, record);
    this.#notify();
    if (record?.healthy) this.#sync.announce();
    else this.#sync.wake();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

function prepared(host: HostNetwork, record: Records["attachment"]): PreparedNetwork {
  const { address } = record;
  const gateway = gatewayAddress(`${address}/24`);
  const namespacePath = host.namespacePath(address);
  const ownAddress = mainAddressOf(record);
  return { namespacePath, address, ownAddress, gateway, dnsServers: [gateway] };
}

async function briefly(work: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await new Promise((resolve) => {
    timer = setTimeout(resolve, STORE_WAIT_MS);
    work.then(resolve, resolve);
  });
  clearTimeout(timer);
}
