import { existsSync, mkdirSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { messageOf, sleep } from "@flotilla/internal";
import { HostNetwork, type HostState, Launcher, observeHost } from "@flotilla/network";
import { gatewayAddress, vethName } from "@flotilla/network/internal";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { RetryDelay } from "../../retry-delay.js";
import type { Records } from "../../state/records.js";
import { switchesOf } from "../../state/rollouts/replacements.js";
import type { AttachRequest } from "./attach-request.js";
import { ChangeBatches } from "./change-batches.js";
import { explained } from "./explained.js";
import { hostStateOf, type LocalFacts } from "./host-state.js";
import { HostSync } from "./host-sync.js";
import type { LocalAttachments } from "./local-attachments.js";
import { loadWireguard, peerRecord, storeEndpoints, type Wireguard } from "./own-peer.js";
import { Pauses } from "./pauses.js";
import { PlanCache } from "./plan-cache.js";
import {
  type OwnRecords,
  RecordPublisher,
  type RecordTarget,
  storedAttachments,
} from "./record-publisher.js";
import type { RoutedPort } from "./routed-ports.js";
import { KnownSubnets } from "./subnets/known-subnets.js";
import { CHOOSE_VXLAN, INSTALL_WIREGUARD } from "./tunnel-choice.js";
import { TunnelHealth } from "./tunnel-health.js";

/** The collaborators of {@link NetworkSync}. */
export interface NetworkSyncOptions extends RecordTarget {
  readonly config: Config;
  /** For the network's own files. */
  readonly stateDirectory: string;
  readonly attachments: LocalAttachments;
  readonly routedPorts: () => readonly RoutedPort[];
  /** Called when `failure` or the unreachable machines may have changed. */
  readonly onChange: () => void;
  /** Called for each batch of changes to the cluster's network records. */
  readonly onBatch: () => void;
  /** Awaited when the host has a new gateway address, before a container uses it. */
  readonly onGateway: (gateway: string) => Promise<void>;
  readonly log: Logger;
}

/** The host's network, and the passes that apply states to it. */
export interface Started {
  readonly host: HostNetwork;
  readonly kernel: HostSync;
}

/** The pause before a failed pass is repeated. */
const RETRY_MS = { first: 500, max: 15_000 };
/** How long a container waits for the leader to lease this machine a subnet. */
const SUBNET_WAIT_MS = 120_000;

/** Keeps the kernel and the store in step with this machine's attachments and with the cluster. */
export class NetworkSync {
  /** Resolves once the view is filled and the attachments are loaded. */
  readonly started: Promise<Started>;
  readonly tunnel: TunnelHealth;
  readonly pauses: Pauses;
  /** The daemon's ports that its configuration does not name. */
  boundPorts: readonly number[] = [];
  readonly #options: NetworkSyncOptions;
  readonly #abort = new AbortController();
  readonly #launcher = new Launcher();
  readonly #publisher: RecordPublisher;
  readonly #batches: ChangeBatches;
  readonly #knownSubnets: KnownSubnets;
  readonly #plans = new PlanCache();
  readonly #retryDelay = new RetryDelay(RETRY_MS);
  #host: HostNetwork | undefined;
  #kernel: HostSync | undefined;
  #wireguard: Wireguard | undefined;
  #peer: Records["networkPeer"] | undefined;
  #storeEndpoints: HostState["protectedEndpoints"] = [];
  /** The known subnets at the last pass. */
  #passedSubnets: readonly string[] = [];
  /** The routed ports at the last pass. */
  #passedPorts: readonly RoutedPort[] = [];
  #gateway: string | undefined;
  #retry: NodeJS.Timeout | undefined;
  #startFailure: unknown;
  #wasFailing = false;
  #needsSubnet = false;

  constructor(options: NetworkSyncOptions) {
    const { store, keys, view, machineId, log } = options;
    this.#options = options;
    this.#knownSubnets = new KnownSubnets(view);
    this.pauses = new Pauses(machineId, options.config["replacement-wait"] * 1_000);
    this.#publisher = new RecordPublisher({
      store,
      keys,
      view,
      machineId,
      log,
      records: () => this.#ownRecords(),
      signal: this.#abort.signal,
    });
    this.#batches = new ChangeBatches(view, () => {
      const pass = this.#pass();
      options.onBatch();
      return pass;
    });
    this.tunnel = new TunnelHealth({
      view,
      machineId,
      log,
      tunnelMtu: () => this.#host?.mtu,
      onChange: () => {
        this.wake();
        options.onChange();
      },
    });
    this.started = this.#start();
    this.started.catch((error: unknown) => {
      if (this.#abort.signal.aborted) return;
      this.#startFailure = error;
      options.log.error({ reason: messageOf(error) }, "cannot start the container network");
      options.onChange();
    });
  }

  /** This machine's description. Read it only after `started`. */
  get peer(): Records["networkPeer"] {
    return this.#peer!;
  }

  /** The last state that was applied to the kernel. */
  get applied(): HostState | undefined {
    return this.#kernel?.applied;
  }

  /** The error that keeps this machine from connecting containers. */
  get failure(): unknown {
    if (this.#cannotEncrypt()) {
      return new NodeError("failed", "the cluster requires WireGuard, which this machine lacks", {
        hint: `${INSTALL_WIREGUARD}, and restart flotillad; or, ${CHOOSE_VXLAN}`,
      });
    }
    return this.#startFailure ?? this.#kernel?.failure;
  }

  /** Begins a pass and a write, and repeats them if they fail. */
  wake(): void {
    void this.#pass();
  }

  /** Publishes the attachments now, and leaves the kernel to the next batch. */
  announce(): void {
    if (this.#abort.signal.aborted) return;
    this.#publisher.wake();
    this.#batches.request();
  }

  /** Resolves when the kernel and the store have the present attachments. */
  async flush(): Promise<void> {
    await Promise.all([this.#publisher.flush(), this.#kernel?.sync()]);
  }

  /** Looks at the host again, and applies the state that follows. */
  async observe({ repair }: { readonly repair: boolean }): Promise<void> {
    const { config } = this.#options;
    this.#peer = peerRecord(
      config,
      await observeHost(this.#launcher.run),
      this.#wireguard,
      this.boundPorts,
    );
    if (this.#abort.signal.aborted) return;
    this.#kernel?.sync({ repair }).catch(() => undefined);
    this.wake();
  }

  /** Looks up the names of an external store again, which may have new addresses. */
  async resolveStore(): Promise<void> {
    const before = this.#storeEndpoints;
    this.#storeEndpoints = await storeEndpoints(this.#options.config).catch(() => before);
    if (!isDeepStrictEqual(before, this.#storeEndpoints)) this.wake();
  }

  /** Begins a pass if a subnet has come or gone with a unit that did not run, which begins none itself. */
  checkSubnets(): void {
    if (!isDeepStrictEqual(this.#passedSubnets, this.#knownSubnets.list())) this.wake();
  }

  /** Waits until the host is set up for this machine's subnet, and returns that. */
  async subnetFor({ outsideOnly, localOnly, signal, progress }: AttachRequest): Promise<string> {
    const { kernel } = await this.started;
    if ((outsideOnly || localOnly) && this.applied === undefined) {
      this.#needsSubnet = true;
      this.wake();
    }
    const deadline = performance.now() + SUBNET_WAIT_MS;
    for (let pauseMs = 10; ; pauseMs = Math.min(pauseMs * 2, 250)) {
      const subnet = this.#options.view.records.subnet.get(this.#options.machineId)?.value.subnet;
      const isReady = (): boolean =>
        subnet !== undefined && gatewayAddress(subnet) === this.#gateway;
      if (!isReady() || this.failure !== undefined) await kernel.sync().catch(() => undefined);
      if (this.failure !== undefined) throw explained(this.failure);
      if (isReady()) return kernel.applied!.subnet;
      if (performance.now() > deadline) {
        throw new NodeError("failed", "cannot connect the container: this machine has no subnet", {
          hint: "run flotilla doctor",
        });
      }
      progress?.("waiting for a subnet");
      await sleep(pauseMs, signal ?? this.#abort.signal);
      signal?.throwIfAborted();
      this.#abort.signal.throwIfAborted();
    }
  }

  /** Leaves the kernel's state in place for running containers and for the next daemon. */
  async close(): Promise<void> {
    this.#abort.abort();
    this.#batches[Symbol.dispose]();
    this.tunnel[Symbol.dispose]();
    await this.started.catch(() => undefined);
    clearTimeout(this.#retry);
    await Promise.all([this.#kernel?.idle(), this.#publisher.close()]);
    await this.#stopForwarding();
    this.#launcher[Symbol.dispose]();
    this.#save();
  }

  /** A machine without peers has no tunnel, and so needs no WireGuard. */
  #cannotEncrypt(): boolean {
    if (this.applied?.backend !== "wireguard" || this.#wireguard !== undefined) return false;
    return this.#options.view.records.subnet.size > 1;
  }

  async #start(): Promise<Started> {
    const { view, machineId, config, stateDirectory: directory, attachments, log } = this.#options;
    const { run } = this.#launcher;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const [observed, wireguard] = await Promise.all([observeHost(run), loadWireguard(directory)]);
    await view.filled(this.#abort.signal);
    const id = machineId.slice(0, 12);
    const host = new HostNetwork({ id, run, wireguardPrivateKey: wireguard?.privateKey });
    const links = new Set(observed.links.map(({ name }) => name));
    attachments.load(
      storedAttachments(this.#options),
      ({ address }) => links.has(vethName(address)) && existsSync(host.namespacePath(address)),
    );
    this.#wireguard = wireguard;
    this.#peer = peerRecord(config, observed, wireguard, this.boundPorts);
    this.#storeEndpoints = await storeEndpoints(config).catch(() => []);
    const desired = (): HostState | undefined => {
      this.#save();
      return this.#desired();
    };
    const onApplied = (state: HostState): Promise<void> => this.#onApplied(state);
    const kernel = new HostSync({ host, directory, desired, onApplied, log });
    for (const { subnet, mtu } of kernel.saved?.peers ?? []) {
      if (mtu !== undefined) this.tunnel.pathMtus.set(subnet, mtu);
    }
    this.#host = host;
    this.#kernel = kernel;
    view.onChange(() => {
      this.#batches.viewChanged();
      if (isDeepStrictEqual(this.#passedPorts, this.#options.routedPorts())) return;
      this.#batches.request({ isUrgent: true });
    });
    this.#batches.viewChanged();
    this.#options.onChange();
    return { host, kernel };
  }

  async #pass(): Promise<void> {
    if (this.#abort.signal.aborted || this.#kernel === undefined) return;
    this.#publisher.wake();
    const afterPass = (): void => this.#afterPass();
    await this.#kernel.sync().then(afterPass, afterPass);
  }

  /** Reports a failure or its end, and schedules the retry. */
  #afterPass(): void {
    const isFailing = this.failure !== undefined;
    if (isFailing || this.#wasFailing) this.#options.onChange();
    this.#wasFailing = isFailing;

    // A host that was never set up has a lasting fault, and waits for the next check.
    const isTransient = this.#kernel?.failure !== undefined && this.applied !== undefined;
    if (!isTransient) this.#retryDelay.reset();
    if (!isTransient || this.#abort.signal.aborted) return;
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.wake();
    }, this.#retryDelay.next());
  }

  #desired(): HostState | undefined {
    const { view, machineId, config, attachments } = this.#options;
    this.#passedSubnets = this.#knownSubnets.list();
    this.#passedPorts = this.#options.routedPorts();
    const local: LocalFacts = {
      routedPorts: this.#passedPorts,
      machineId,
      mtu: config["network-mtu"] === "auto" ? undefined : Number(config["network-mtu"]),
      pathMtus: this.tunnel.pathMtus,
      peer: this.peer,
      attachments: attachments.on(machineId),
      knownSubnets: this.#passedSubnets,
      unreachable: this.tunnel.unreachable,
      storeEndpoints: this.#storeEndpoints,
      pausesOf: (all) =>
        this.pauses.plan({
          view,
          replacements: switchesOf(view),
          attachments: all,
          unreachable: this.tunnel.unreachable,
          nowMs: Date.now(),
        }),
    };
    return this.#plans.pass((planPart) => hostStateOf(view, local, planPart));
  }

  async #onApplied(state: HostState): Promise<void> {
    this.tunnel.refresh();
    const gateway = gatewayAddress(state.subnet);
    if (gateway === this.#gateway) return;
    await this.#options.onGateway(gateway);
    this.#gateway = gateway;
  }

  #ownRecords(): OwnRecords {
    const peer = { ...this.peer, ...(this.#needsSubnet && { needsSubnet: true }) };
    const ofUnits = new Map(
      [...this.#options.attachments.all].filter(([, each]) => !each.localOnly),
    );
    return { peer, attachments: ofUnits };
  }

  /** Without a daemon, the firewall would keep dropping the packets of a gateway that starts later. */
  async #stopForwarding(): Promise<void> {
    const { attachments, log } = this.#options;
    if (this.#host === undefined || attachments.all.size > 0) return;
    await backgroundTask(log, "turn IP forwarding off").watch(this.#host.stopForwarding());
  }

  /** Each pass begins with this, so the file is never behind the kernel's rules. */
  #save(): void {
    const task = backgroundTask(this.#options.log, "save the attachments");
    try {
      this.#options.attachments.save();
      task.succeeded();
    } catch (error) {
      // A full disk must not stop containers. The next daemon falls back on the store's records.
      task.failed(error);
    }
  }
}
