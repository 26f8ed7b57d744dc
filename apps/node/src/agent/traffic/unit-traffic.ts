import { formerPortsOf, switchOn } from "../../state/rollouts/replacements.js";
import { endpointOf } from "../discovery/endpoint.js";
import type { MachineEndpoints } from "../discovery/machine-endpoints.js";
import { ServiceRegistrar } from "../discovery/service-registrar.js";
import type { UnitHealth } from "../health/unit-health.js";
import { unitStatus } from "../host/unit-status.js";
import { takesRequests } from "../status/judge-readiness.js";
import { publishedState, type UnitContext } from "../unit-context.js";
import { LeavingUnits } from "./leaving-units.js";
import { ServingUnits } from "./serving-units.js";
import { SuccessorPorts, type SuccessorPortsOptions } from "./successor-ports.js";
import { serverOf } from "./unit-server.js";

/** The dependencies of {@link UnitTraffic}. */
export interface UnitTrafficOptions {
  readonly health: UnitHealth;
  readonly successorPorts: SuccessorPorts;
  /** Publishes a unit's state, and resolves when it is stored. */
  readonly publish: (name: string) => Promise<void>;
}

/**
 * Decides which of this machine's units get traffic: those that listen, are healthy and are not about to
 * stop. Traffic arrives in three ways, which change together:
 *
 * - through container networks (`ServingUnits`)
 * - through service discovery (`ServiceRegistrar`)
 * - through proxies, which read the unit's published state (`LeavingUnits`)
 */
export class UnitTraffic {
  readonly serving: ServingUnits;
  readonly leaving: LeavingUnits;
  readonly #context: UnitContext;
  readonly #options: UnitTrafficOptions;
  /** The units that each stop in preparation has taken out of traffic. */
  readonly #withdrawn = new Set<readonly string[]>();
  #registrar: ServiceRegistrar | undefined;

  constructor(context: UnitContext, options: UnitTrafficOptions) {
    const { supervisor, files, proxyDrains = [] } = context;
    this.#context = context;
    this.#options = options;
    this.serving = new ServingUnits({
      supervisor,
      isReady: (name) => this.#isReady(name),
      isRouted: (name) => files.isRouted(name),
      hasIngress: (name) => files.hasIngress(name) && !this.#isReplacedAlone(name),
    });
    this.leaving = new LeavingUnits({
      drainOf: (name) => proxyDrains.map((drainOf) => drainOf(name)).find(Boolean),
      isBackend: (name) =>
        files.hasIngress(name) && unitStatus(supervisor, name)?.active === "active",
      isReplacedAlone: (name) => this.#isReplacedAlone(name),
      publish: options.publish,
    });
  }

  /** Begins to register the ready units in discovery. The caller closes the result. */
  startDiscovery(endpoints: MachineEndpoints): ServiceRegistrar {
    const { config, supervisor, files, machineId, log } = this.#context;
    const { pods } = this.#options.health;
    this.#registrar = new ServiceRegistrar({
      endpoints,
      supervisor,
      host: config["public-ip"],
      machineId,
      domain: config.domain,
      ttlSeconds: config["machine-ttl"],
      endpointOf: (name) => {
        const address = unitStatus(supervisor, name)?.address;
        const pod = pods.podOf(name);
        const podModel = pod ? files.wanted(pod)?.model : undefined;
        return endpointOf(files.wanted(name)?.model, address, podModel);
      },
      isReady: (name) => this.#isReady(name) && !this.serving.isWithdrawn(name),
      log,
    });
    return this.#registrar;
  }

  /** Decides again whether a unit gets traffic. */
  refresh(name: string): void {
    this.serving.refresh(name);
    this.#registrar?.refresh(name);
  }

  /** Tells whether a unit's state must tell proxies to send it no requests. */
  isLeaving(name: string): boolean {
    if (this.leaving.has(name)) return true;
    return this.#isWithdrawn(name) && publishedState(this.#context, name)?.leaving === true;
  }

  /** Tells whether a unit is active but does not listen yet. */
  awaitsPorts(name: string): boolean {
    return this.#options.successorPorts.areAwaited(name);
  }

  /**
   * Takes units out of all traffic, and runs `work` once that has taken effect. They cannot return to
   * traffic until it has ended.
   */
  async whileWithdrawn(units: readonly string[], work: () => Promise<unknown>): Promise<void> {
    // Only a unit that still counts as ready is withdrawn from its networks, so it is marked afterwards.
    const withdrawals = units.map((name) => this.#withdraw(name));
    this.#withdrawn.add(units);
    try {
      await Promise.all(withdrawals);
      await work();
    } finally {
      this.#withdrawn.delete(units);
    }
  }

  /** Resolves once the new connections of a withdrawn container or pod wait for its successor. */
  pause(name: string): Promise<void> {
    return this.serving.pause(name);
  }

  #withdraw(name: string): Promise<unknown> {
    return Promise.all([
      this.serving.withdraw(name),
      this.#registrar?.withdraw(name),
      this.leaving.withdraw(name),
    ]);
  }

  /** Tells whether a unit is being replaced on a cluster's only machine, so that no other can hear of it late. */
  #isReplacedAlone(name: string): boolean {
    const { view, machineId } = this.#context;
    const isAlone = !view.isPartial && view.machines.size === 1;
    return isAlone && switchOn(view, name, machineId) !== undefined;
  }

  #isWithdrawn(name: string): boolean {
    return [...this.#withdrawn].some((units) => units.includes(name));
  }

  /** Tells whether an active unit may get new connections. */
  #isReady(name: string): boolean {
    const { health } = this.#options;
    const members = [name, ...health.pods.containersOf(name)];
    const awaitsPorts = members.some((unit) => this.awaitsPorts(unit));
    return takesRequests({ health: health.stateOf(name), awaitsPorts }) && !this.#isWithdrawn(name);
  }
}

/**
 * Begins to watch the ports of replaced units. Call it before the health checks start: it must learn of a
 * start first, or the unit would count as ready for a moment.
 */
export function watchSuccessorPorts(
  context: UnitContext,
  { isHealthy, onChange }: Pick<SuccessorPortsOptions, "isHealthy" | "onChange">,
): SuccessorPorts {
  const { config, view, supervisor, files } = context;
  return new SuccessorPorts({
    supervisor,
    formerPorts: (name) => formerPortsOf(view, name),
    presentPorts: async (name) => (await serverOf(name, { supervisor, files })).ports,
    isHealthy,
    waitMs: config["replacement-wait"] * 1_000,
    onChange,
  });
}
