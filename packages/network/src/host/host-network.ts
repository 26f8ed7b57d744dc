import { contains } from "../addresses.js";
import { NetworkError } from "../errors.js";
import { NAMESPACES, TUNNEL_LINKS, VETH_PREFIX, vethName } from "../names.js";
import { type ConnectOptions, planDisconnect } from "../plan/connect.js";
import { planTable } from "../plan/firewall.js";
import { planStaleFlows } from "../plan/flows.js";
import { needsInterfaces } from "../plan/interfaces.js";
import { findClash, overlayMtu, planLinks, planWireguard, reachablePeers } from "../plan/links.js";
import { planResets } from "../plan/resets.js";
import type { AllowedTransit } from "../plan/transit.js";
import {
  type Container,
  checkState,
  type HostState,
  localContainers,
  type PublishedPorts,
  serviceRangeOf,
} from "../state.js";
import { commandRunner, type Run, runScript, withInput } from "./commands.js";
import { Connector } from "./connector.js";
import { addEndpoints, removeUplinks } from "./endpoints.js";
import { Firewall } from "./firewall.js";
import { deleteFlows } from "./flows.js";
import { disableForwarding, enableForwarding, observeTransit } from "./forwarding.js";
import { closeInheritedRouter } from "./inherited-router.js";
import { observeHost } from "./observe.js";
import { allowForwarding } from "./other-firewalls.js";
import { relayPorts } from "./relays.js";
import { resetSockets } from "./resets.js";
import { createWireguardLink } from "./wireguard.js";

/** Options of the {@link HostNetwork} constructor. */
export interface HostNetworkOptions {
  /** Letters and digits that distinguish this owner's namespaces in /run/netns. */
  readonly id: string;
  /** Required for the WireGuard backend. */
  readonly wireguardPrivateKey?: string | undefined;
  /** Runs commands on the host; in this process's namespaces by default. */
  readonly run?: Run | undefined;
}

/**
 * Makes one host's links, routes and firewall match a {@link HostState}. Everything stays in the kernel
 * when the process exits, and a new instance takes it over without interrupting traffic.
 *
 * Calls of {@link apply} run one after another. {@link connect} may run at any time after the first.
 */
export class HostNetwork {
  readonly #options: HostNetworkOptions;
  readonly #run: Run;
  readonly #firewall: Firewall;
  readonly #connector: Connector;
  /** The last state whose links were set up, and the MTU that it got. */
  #linked: { readonly state: HostState; readonly mtu: number } | undefined;
  /** What the host forwarded for others at the last repair. Undefined for a router. */
  #transit: AllowedTransit | undefined;
  /** Local addresses that a state has listed since the last removal of stale links. */
  #listed = new Set<string>();
  /** Connected addresses that no state has listed yet. An `apply` in progress must not remove them. */
  readonly #unlisted = new Set<string>();
  /** The latest call of `apply`, until it ends. */
  #applying: Promise<void> | undefined;

  constructor(options: HostNetworkOptions) {
    if (!/^[A-Za-z0-9]{1,32}$/.test(options.id)) {
      throw new NetworkError("invalid-argument", "id must be 1 to 32 letters or digits");
    }
    this.#options = options;
    this.#run = options.run ?? commandRunner();
    this.#firewall = new Firewall(this.#run);
    this.#connector = new Connector(this.#run);
  }

  /**
   * Applies what changed since the last call, and removes the links and namespaces of local containers
   * that the state does not list. With `repair`, and on the first call, it also restores what other
   * programs removed. The first call for a range throws `range-clash`, and changes nothing, if the host
   * uses a part of that range and has no containers in it.
   */
  async apply(state: HostState, { repair = false }: { repair?: boolean } = {}): Promise<void> {
    const next = (): Promise<void> => this.#apply(state, repair);
    const applying = this.#applying?.then(next, next) ?? next();
    this.#applying = applying;
    try {
      await applying;
    } finally {
      if (this.#applying === applying) this.#applying = undefined;
    }
  }

  async #apply(state: HostState, repair: boolean): Promise<void> {
    checkState(state);
    const local = new Set(localContainers(state).map(({ address }) => address));
    for (const address of local) {
      this.#unlisted.delete(address);
      this.#listed.add(address);
    }
    const before = this.#linked?.state;
    if (before?.range !== state.range) await this.#refuseClash(state);
    if (before === undefined) await closeInheritedRouter(this.#run, state.range);
    const isFull = repair || before === undefined;
    if (isFull) this.#transit = await observeTransit(this.#run);

    // The firewall comes first, so that no link is ever up, or forwards, without it.
    const table = planTable(state, this.#transit);
    await (isFull ? this.#firewall.repair(table) : this.#firewall.update(table));
    if (isFull && this.#transit !== undefined) await enableForwarding(this.#run);

    const gone = [...this.#listed].filter((address) => !local.has(address));
    if (isFull || topologyOf(before) !== topologyOf(state)) await this.#applyLinks(state);
    // A link is missing if its container was never connected, or has deleted it.
    else if (gone.length > 0) await this.#disconnect(gone).catch(() => this.#applyLinks(state));
    this.#listed = local;
    if (isFull) await allowForwarding(this.#run);
  }

  /**
   * Turns off the forwarding that containers need, until the next {@link apply}. Call it before the process
   * exits without containers: nothing would notice a program that makes the host a router later.
   */
  async stopForwarding(): Promise<void> {
    if (this.#linked === undefined) return;
    this.#linked = undefined;
    await disableForwarding(this.#run);
  }

  /** The MTU of the tunnel and of new containers. Undefined until a state was applied. */
  get mtu(): number | undefined {
    return this.#linked?.mtu;
  }

  /** The number of transactions with which this instance has changed its firewall; see `HostWatch`. */
  get transactions(): number {
    return this.#firewall.transactions;
  }

  /**
   * Deletes the tracked connections that the change from one state to the next has made stale, and
   * aborts the TCP sockets of their clients on this host.
   */
  async flushStaleFlows(before: HostState, after: HostState): Promise<void> {
    const flows = await deleteFlows(this.#run, planStaleFlows(before, after));
    const resets = planResets(flows, after);
    await resetSockets(this.#run, resets, (address) => this.namespacePath(address));
  }

  /** Returns the path of a local container's network namespace. */
  namespacePath(address: string): string {
    return `${NAMESPACES}/${this.#namespaceName(address)}`;
  }

  /**
   * Creates a container's network namespace, with `eth0`, a default route and DNS at 127.0.0.11,
   * and returns its path. The firewall drops its packets until an applied state lists it. The first
   * later state that does not list it removes it, also after a failure here.
   */
  async connect({ address, ports = [] }: Container, options: ConnectOptions = {}): Promise<string> {
    if (this.#linked === undefined || !contains(this.#linked.state.subnet, address)) {
      throw new NetworkError("invalid-argument", `${address} is not in an applied subnet`);
    }
    if (!this.#listed.has(address)) this.#unlisted.add(address);
    const { endpoints = [], ipv6Ports = [] } = options;
    const { state, mtu } = this.#linked;
    const place = { address, namespace: this.#namespaceName(address), range: state.range };
    await this.#connector.connect({ ...options, ...place, mtu, publishesPorts: ports.length > 0 });
    if (needsInterfaces(endpoints)) {
      await addEndpoints(this.#run, {
        ...place,
        endpoints,
        ports: [...ports, ...ipv6Ports],
        serviceRange: serviceRangeOf(state),
      });
    }
    if (ipv6Ports.length > 0) await this.relayPorts(address, ipv6Ports);
    return this.namespacePath(address);
  }

  /** Starts the relay for a container's IPv6 ports, as {@link connect} does. See also `withoutRelay`. */
  async relayPorts(address: string, ports: readonly PublishedPorts[]): Promise<void> {
    await relayPorts(this.#run, address, ports);
  }

  /**
   * Deletes a container's macvlan and ipvlan interfaces. They would otherwise last until the kernel has
   * freed the namespace, and keep the next container from taking their addresses.
   */
  async removeUplinks(address: string): Promise<void> {
    await removeUplinks(this.#run, this.#namespaceName(address));
  }

  #namespaceName(address: string): string {
    return `${this.#options.id}-${vethName(address)}`;
  }

  /** A route that appears later must not take the firewall away from running containers. */
  async #refuseClash(state: HostState): Promise<void> {
    if (localContainers(state).length > 0) return;
    const clash = findClash(state.range, await observeHost(this.#run));
    if (clash !== undefined) throw clash;
  }

  async #disconnect(addresses: readonly string[]): Promise<void> {
    const all = addresses.map((address) => ({ address, namespace: this.#namespaceName(address) }));
    await this.#run(["ip", "-batch", "-"], `${planDisconnect(all).join("\n")}\n`);
  }

  async #applyLinks(state: HostState): Promise<void> {
    const observed = await observeHost(this.#run);
    const unlisted = [...this.#unlisted].map((address) => ({ address, networks: [] }));
    const wanted = { ...state, containers: [...localContainers(state), ...unlisted] };
    const kept = new Set(wanted.containers.map(({ address }) => this.#namespaceName(address)));
    const stale = observed.namespaces.filter(
      (name) =>
        new RegExp(`^${this.#options.id}-${VETH_PREFIX}\\d+$`).test(name) && !kept.has(name),
    );
    const hasLink = observed.links.some(({ name }) => name === TUNNEL_LINKS.wireguard);
    await runScript(this.#run, [
      ...this.#wireguardLines(state, hasLink),
      ...withInput("ip -batch -", [
        ...planLinks(wanted, observed),
        ...stale.map((name) => `netns delete ${name}`),
      ]),
    ]);
    this.#linked = { state, mtu: overlayMtu(state, observed) };
  }

  #wireguardLines(state: HostState, hasLink: boolean): string[] {
    if (state.backend !== "wireguard" || reachablePeers(state).length === 0) return [];
    const key = this.#options.wireguardPrivateKey;
    if (key === undefined) {
      throw new NetworkError("invalid-argument", "the WireGuard backend needs a private key");
    }
    const link = TUNNEL_LINKS.wireguard;
    const configure = withInput(`wg syncconf ${link} /dev/stdin`, [planWireguard(state, key)]);
    return hasLink ? configure : [createWireguardLink(link), ...configure];
  }
}

function topologyOf(state: HostState): string {
  const { range, subnet, endpoint, backend, mtu, peers, subnets, reservedSubnets } = state;
  return JSON.stringify([range, subnet, endpoint, backend, mtu, peers, subnets, reservedSubnets]);
}
