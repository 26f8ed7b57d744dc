import { composeServiceOf } from "@flotilla/client/internal/status";
import type { PortClaim } from "@flotilla/scheduler";
import { downMachines } from "../../../state/membership/roster.js";
import { runnableModel } from "../../../state/placement/cluster-state.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import type { FeatureContext } from "../../feature.js";
import { declaredPorts } from "../../network/index.js";
import { claimsAddress, type ProxyProblem, splitAddress } from "./listen-address.js";

/** The parts of the daemon that {@link PortOwners} uses. */
export type PortOwnersOptions = Pick<FeatureContext, "view" | "models" | "planner" | "machineId">;

/** A unit that declares one of Caddy's addresses. */
export interface PortOwner {
  readonly address: string;
  /** Absent in the answer of a 0.7.0 machine. */
  readonly unit?: string;
  /** Such as `service traefik of project proxy`. */
  readonly description: string;
  /** Its name for `flotilla dashboard expose --via`. */
  readonly via: string;
}

/** Finds the units that own this machine's ports. A unit owns the ports in its file, even while it is stopped. */
export class PortOwners {
  readonly #options: PortOwnersOptions;
  readonly #units: TrackedNames;

  constructor(options: PortOwnersOptions) {
    this.#options = options;
    this.#units = new TrackedNames(options.view, "units", (name) => this.#portsOf(name).length > 0);
  }

  /** Returns the owner of the first of these addresses, `[IP]:PORT`, that has one. */
  find(addresses: readonly string[]): PortOwner | undefined {
    return this.#findFirst(
      addresses,
      (name, address) => claimsAddress(this.#portsOf(name), address) && this.#belongsHere(name),
    );
  }

  /**
   * Returns an owner that gets the requests to one of these addresses now. A published port has no
   * socket, so a running container gets them although Caddy listens there.
   */
  findReceiver(addresses: readonly string[]): PortOwner | undefined {
    const { view, machineId } = this.#options;
    return this.#findFirst(addresses, (name, address) => {
      if (view.states.get(name)?.get(machineId)?.value.active !== "active") return false;
      // A port on a loopback address gets no requests from other machines.
      const { host } = splitAddress(address);
      const ports = this.#portsOf(name).filter(({ ip }) => ip === host || !ip?.startsWith("127."));
      return claimsAddress(ports, address);
    });
  }

  #findFirst(
    addresses: readonly string[],
    matches: (unit: string, address: string) => boolean,
  ): PortOwner | undefined {
    const units = [...this.#units.current()].sort();
    for (const address of addresses) {
      const unit = units.find((name) => matches(name, address));
      if (unit !== undefined) return { address, unit, ...this.#namesOf(unit) };
    }
    return undefined;
  }

  #portsOf(name: string): PortClaim[] {
    const { view, models } = this.#options;
    const model = runnableModel(name, view, models);
    return model === undefined ? [] : declaredPorts(view, model);
  }

  #belongsHere(name: string): boolean {
    const { view, models, planner, machineId } = this.#options;
    const placed = view.schedule.get(name)?.value.machine;
    if (placed !== undefined) return placed === machineId;
    if (!view.isPartial && view.machines.size <= 1 && downMachines(view).length === 0) return true;
    if (runnableModel(name, view, models)?.fleet.global) {
      return planner.globalUnits(machineId).includes(name);
    }

    // After a reboot, Caddy starts before the leader has placed the machine's other units again.
    const desired = view.desired.get(name)?.value.state ?? "inactive";
    if (desired === "inactive" || view.isPartial) return false;
    const verdicts = planner.current().explain(name);
    return verdicts.some(({ machine, refusals }) => machine === machineId && refusals.length === 0);
  }

  #namesOf(name: string): Omit<PortOwner, "address"> {
    const { view, models } = this.#options;
    const stored = view.units.get(name)?.value;
    const compose = stored && composeServiceOf(models.get(name, stored));
    if (compose === undefined) return { description: name, via: name };
    const { project, service } = compose;
    return {
      description: `service ${service} of project ${project}`,
      via: `${project}/${service}`,
    };
  }
}

/**
 * Describes the conflict with a port's owner. `dashboardHost` is set if the dashboard has the only route.
 * Limited callers see the message, but not the hint, so only that names the owner.
 */
export function ownerProblem(
  { address, description, via }: PortOwner,
  dashboardHost: string | undefined,
): ProxyProblem {
  const fix =
    dashboardHost === undefined
      ? "remove that port or the routes, or set flotillad's --ingress-http and --ingress-https"
      : `if it is your proxy, run flotilla dashboard expose ${dashboardHost} --via ${via}; otherwise run flotilla dashboard unexpose`;
  return {
    code: "ingress-port-taken",
    message: `ingress cannot use ${address}: a project publishes that port`,
    hint: `${description} publishes it; ${fix}`,
  };
}

/** Describes the outage that follows if Caddy restarts while it listens on an owner's port. Only admins see it. */
export function nextStartProblem({ address, description, via }: PortOwner): ProxyProblem {
  const [project, service] = via.split("/");
  const removal = service
    ? `flotilla compose -p ${project} down ${service}`
    : `flotilla destroy ${via}`;
  return {
    code: "ingress-port-taken",
    message:
      "all routes on this machine will go down at the next reboot or restart of Caddy: " +
      `ingress will then leave ${address} to ${description}, which publishes it`,
    hint: `remove that port from its file and deploy it, or run ${removal}; stopping it is not enough`,
  };
}
