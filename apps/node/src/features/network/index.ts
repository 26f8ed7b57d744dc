import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { commandRunner } from "@flotilla/network/internal";
import type { PreparationHook } from "@flotilla/supervisor";
import { attachmentOf, IPV6_PORTS_LABEL } from "@flotilla/units/internal";
import { unitStatus } from "../../agent/host/unit-status.js";
import { isConfined } from "../../state/capabilities/confined.js";
import { hasDistantMachine } from "../../state/membership/distant.js";
import { isInCopy } from "../../state/units/copy-pin.js";
import type { Contributed } from "../contributions.js";
import type { Feature, FeatureContext, FeatureDefinition, RunningParts } from "../feature.js";
import { JOIN_GUARDS, membershipFeature } from "../membership/index.js";
import { NETWORK_CHECKS, type Projects, projectsFeature } from "../projects/index.js";
import { secretsFeature } from "../secrets/index.js";
import { portsAheadHook } from "./ahead-hook.js";
import { containerAddresses } from "./attachments.js";
import { acquireHost } from "./availability.js";
import { NetworkController } from "./controller/network-controller.js";
import { clusterFindings, errorFinding, machineFindings } from "./findings.js";
import { NETWORK_FOLLOWERS } from "./followers.js";
import { FullTables } from "./full-tables.js";
import { checkJoinEncrypts } from "./join-guard.js";
import { MachineNetwork } from "./machine-network.js";
import { arePortsTakenOver } from "./pauses.js";
import { NETWORK_KINDS } from "./records.js";
import { requireNetworks } from "./require-networks.js";
import { loopbackResolver } from "./resolvers.js";
import { ROUTED_PORTS, type RoutedPort } from "./routed-ports.js";
import { networkRoutes } from "./routes.js";
import { networkSettings } from "./settings.js";
import { leasedNetworks } from "./subnets/endpoints.js";
import { refreshRoute, routeRefresher } from "./subnets/fresh-routes.js";
import { identityRoutes } from "./subnets/identity-routes.js";
import { PARENT_CAPABILITY } from "./subnets/parents.js";
import { addressResolver } from "./subnets/resolver.js";
import { subnetRoutes } from "./subnets/routes.js";
import { trialHook } from "./trial-hook.js";
import { tunnelMachines } from "./tunnel-choice.js";

export {
  type Attachment,
  hasOtherReplica,
  isInOwnSubnet,
  liveAttachments,
  type NetworkView,
} from "./attachments.js";
export { releaseHost } from "./availability.js";
export { declaredPorts } from "./declared-ports.js";
export type { MachineNetwork } from "./machine-network.js";
export { type NetworkRecords, recordsByNetwork } from "./network-records.js";
export { PLAN_AGAIN, PlanCache, type PlanPart } from "./plan-cache.js";
export { reachableResolvers } from "./resolvers.js";
export { networkSettings } from "./settings.js";
export { soleContainers } from "./sole-containers.js";
export { usedNetworks } from "./subnets/known-subnets.js";
export { namedNetworks } from "./subnets/routes.js";
export { derivedNames, isUnitAddressKey, keptName, unitAddress } from "./unit-addresses.js";
export { WaitDeadlines } from "./wait-deadlines.js";
export { ROUTED_PORTS, type RoutedPort, requireNetworks };

/** The services that the network offers to other features. */
export interface Network extends Feature {
  /** The machine's container network. Undefined if it is off or unavailable. */
  readonly machine: MachineNetwork | undefined;
  /** Lists the ports of this machine that distant machines may reach. */
  routedPorts(): readonly RoutedPort[];
}

interface Needs {
  readonly membership: Feature;
  readonly projects: Projects;
}

/** Container networks. With `network` off, a machine only leases addresses to the others. */
export const networkFeature: FeatureDefinition<Network, Needs> = {
  name: "network",
  kinds: NETWORK_KINDS,
  followers: NETWORK_FOLLOWERS,
  needs: { membership: membershipFeature, projects: projectsFeature, secrets: secretsFeature },
  open: openNetwork,
};

async function openNetwork(
  context: FeatureContext,
  { projects }: Needs,
  contributed: Contributed,
): Promise<Network> {
  const { config, directory, store, keys, view, models, planner, machineId } = context;
  const log = context.log.child({ part: "network" });
  let lock: Disposable | undefined;
  let unavailable: unknown;
  try {
    // Containers in a Docker Engine use its network.
    if (config.network && config["docker-engine"] === "off") lock = await acquireHost(config);
  } catch (error) {
    unavailable = error;
    log.warn(messageOf(unavailable));
  }
  const stateDirectory = join(directory.path, "network");
  const portSources = contributed.to(ROUTED_PORTS);
  const routedPorts = (): RoutedPort[] =>
    hasDistantMachine(view) ? portSources.flatMap((list) => list()) : [];
  const network =
    lock &&
    new MachineNetwork({ config, store, keys, view, machineId, stateDirectory, routedPorts, log });
  const refreshRoutes = routeRefresher(context, network);
  const tables = network && new FullTables(commandRunner());
  const decider = { machineId, config };
  const joinGuard = JOIN_GUARDS.contribute(async (joiner) => {
    // A machine that has just started may not have published its support for WireGuard yet.
    await network?.published();
    await view.refresh();
    checkJoinEncrypts(networkSettings(view), tunnelMachines(view, decider), joiner);
  });

  return {
    machine: network,
    routedPorts,
    capabilities: network ? ["network", ...network.parents] : [],
    contributions: [
      joinGuard,
      NETWORK_CHECKS.contribute((wanted) => requireNetworks(wanted, context, projects.ownership)),
    ],
    resolver: addressResolver(context, refreshRoutes),
    hooks: [
      trialHook(view, network !== undefined),
      ...(network ? [networkHook(network, context), podAddressHook(network)] : []),
    ],
    ...(network && { aheadHook: portsAheadHook(network, context) }),
    checks: {
      cluster: () => clusterFindings(view),
      machine() {
        if (network && tables) return machineFindings(network, tables, view, config.name);
        if (unavailable === undefined || process.getuid?.() !== 0) return [];
        return [errorFinding("warning", "network-unavailable", config.name, unavailable)];
      },
    },
    start(parts) {
      networkRoutes(parts.router, context, projects.ownership, network?.unreachable ?? new Set());
      subnetRoutes(parts.router, context, refreshRoutes);
      identityRoutes(parts.router, context);
      refreshRoute(parts.router, network);
      if (parts.engine) {
        const controller = new NetworkController({
          store,
          keys,
          view,
          models,
          planner,
          decider,
          log,
        });
        parts.engine.addController("network", controller);
      }
      network?.onChange(() => advertise(context, parts, network));
      parts.units.serving.pauseWith(async (unit) => network?.pause(unit));
      parts.units.serving.listAddressesWith(() => containerAddresses(context.view));
      parts.units.serving.checkPortsWith((unit) => arePortsTakenOver(network?.local() ?? [], unit));
      parts.units.successorPorts.onStillUnhealthy((unit) => network?.admitClients(unit));
      network?.up({ apiPort: parts.api.address.port, isUp: (unit) => isUp(parts, unit) });
    },
    async close() {
      await network?.close();
      lock?.[Symbol.dispose]();
    },
  };
}

function networkHook(
  network: MachineNetwork,
  { view, machineId }: FeatureContext,
): PreparationHook {
  return {
    name: "network",
    applies: (model) => (attachmentOf(model)?.networks.length ?? 0) > 0,
    async prepare({ name, model, content, signal, progress, filesOnly }) {
      if (filesOnly) return undefined;
      const members = model.pod?.containers.map((each) => each.model) ?? [model];
      const sysctlNames = members.flatMap(({ container }) => Object.keys(container?.sysctls ?? {}));
      const networks = await leasedNetworks(view, machineId, { model, content, signal, progress });
      const opensIpv6 = members.some(
        ({ container }) => container?.labels[IPV6_PORTS_LABEL] === "yes",
      );
      const request = {
        ...attachmentOf(model)!,
        networks,
        opensIpv6,
        name,
        sysctlNames,
        signal,
        progress,
      };
      const reach = { outsideOnly: isConfined(content), keepsPorts: isInCopy(content) };
      const own = { loopbackResolver: loopbackResolver(request.dns.servers, content) };
      return { network: await network.attach({ ...request, ...reach, ...own }) };
    },
    adopt: async ({ name }) => ({ network: await network.adopt(name) }),
    release: (name) => network.detach(name),
  };
}

/** A container in a pod has the pod's address, for its probes and its service record. */
function podAddressHook(network: MachineNetwork): PreparationHook {
  return {
    name: "pod-address",
    applies: ({ container }) => container?.pod !== undefined,
    prepare: async ({ model, filesOnly }) =>
      filesOnly ? undefined : { network: await network.find(model.container!.pod!.unit) },
  };
}

/** A machine that cannot connect containers gets none. One that still runs some keeps them. */
function advertise(
  { view, machineId }: FeatureContext,
  { presence }: RunningParts,
  network: MachineNetwork,
): void {
  const current = view.machines.get(machineId)?.value.capabilities;
  const isUsable = network.failure === undefined || network.local().length > 0;
  if (current === undefined) return;
  const others = current.filter(
    (name) => name !== "network" && !name.startsWith(PARENT_CAPABILITY),
  );
  const capabilities = [...others, ...network.parents, ...(isUsable ? ["network"] : [])].sort();
  if (capabilities.join() === current.toSorted().join()) return;
  // The next heartbeat repeats an update that fails.
  presence.update({ capabilities }, AbortSignal.timeout(5_000)).catch(() => undefined);
}

function isUp({ units }: RunningParts, unit: string): boolean {
  const state = unitStatus(units.supervisor, unit)?.active;
  return state !== undefined && state !== "inactive" && state !== "failed";
}
