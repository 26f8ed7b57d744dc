import type { ClusterInfo, Finding, Health } from "@flotilla/client";
import { OLDEST_RELEASE } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { MachineUnits } from "../agent/machine-units.js";
import type { MisspeltVariable } from "../config/misspelt-variables.js";
import type { Config } from "../config/options.js";
import type { Engine } from "../engine/engine.js";
import { UnplacedReasons } from "../engine/placement/unplaced-reasons.js";
import { FileReplacements } from "../engine/replacements/file-replacements.js";
import { NodeError } from "../errors.js";
import { OLDEST_PEER_HEADER } from "../probe-machine.js";
import type { RegistryKeys } from "../state/keys.js";
import type { ClusterPlanner } from "../state/placement/cluster-planner.js";
import type { UnitModels } from "../state/units/unit-models.js";
import type { UnitResolver } from "../state/units/unit-resolver.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Registry } from "../state/writes/registry.js";
import { storeClientFiles } from "../store/store-tls.js";
import { clusterRoutes } from "./cluster-routes.js";
import { dashboardRoutes } from "./dashboard-routes.js";
import { AcceptedFindings } from "./doctor/accepted.js";
import type { Checks } from "./doctor/checks.js";
import { Doctor } from "./doctor/doctor.js";
import { doctorRoutes } from "./doctor/routes.js";
import { downMachineRoutes } from "./down-machine-routes.js";
import type { EventSources } from "./events/cluster-event.js";
import { eventRoutes } from "./events/event-routes.js";
import type { EventTimes } from "./events/event-times.js";
import { execRoutes } from "./exec/exec-routes.js";
import { FLEET_PREFIXES, fleetApi } from "./fleet/fleet-api.js";
import { hostProbeRoute } from "./host-probes.js";
import { sendJson } from "./http-errors.js";
import { machineRoutes } from "./machine-routes.js";
import { lazyMetrics } from "./metrics/lazy-metrics.js";
import type { Peers } from "./peers.js";
import { planRoutes } from "./plan-routes.js";
import { rebalanceRoute } from "./rebalance-route.js";
import { reloadRoutes } from "./reload-routes.js";
import { reportRoutes } from "./report-routes.js";
import { rolloutRoutes } from "./rollout-routes.js";
import { Router } from "./router.js";
import { runRoutes } from "./run-routes.js";
import { storeGuard } from "./store-guard.js";
import { tokenRoutes } from "./token-routes.js";
import type { DeployChange } from "./unit-changes.js";
import type { UnitExtension } from "./unit-extension.js";
import { UnitReader } from "./unit-info.js";
import { unitRoutes } from "./unit-routes.js";

export interface NodeRoutesOptions {
  readonly config: Config;
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly registry: Registry;
  readonly planner: ClusterPlanner;
  readonly machineId: string;
  /** The directory for the pipes of exec commands. */
  readonly commands: string;
  readonly health: () => Health;
  readonly peers: Peers;
  readonly misspelt?: readonly MisspeltVariable[];
  readonly resolvers?: readonly UnitResolver[];
  readonly checks?: readonly Checks[];
  /** Each returns further lines for `/metrics`. */
  readonly metrics?: readonly (() => Promise<string>)[];
  readonly events: EventSources;
  readonly eventTimes: EventTimes;
  readonly extensions: readonly UnitExtension[];
}

/** The components that are available once the node is up. */
export interface UpNode {
  readonly units: Pick<
    MachineUnits,
    "lifetimeOf" | "supervisor" | "prepareRestart" | "restart" | "stopActivated"
  >;
  readonly engine: Engine | undefined;
  readonly cluster: () => ClusterInfo;
}

/** All routes of a node. Each is registered as soon as it can be served. */
export class NodeRoutes {
  readonly router: Router;
  readonly #options: NodeRoutesOptions;
  readonly #reader: UnitReader;
  readonly #unplaced: UnplacedReasons;
  readonly #deployChange: DeployChange | undefined;
  #isUp = false;
  #doctor: Doctor | undefined;

  /** Registers the health route and fleet's API. */
  constructor(options: NodeRoutesOptions) {
    const { config, view, models, planner, registry, health } = options;
    this.#options = options;
    this.#deployChange = options.extensions.find((one) => one.deployChange)?.deployChange;
    this.#unplaced = new UnplacedReasons(view, planner);
    this.#reader = new UnitReader(view, models, this.#unplaced);
    this.router = new Router().guard(storeGuard({ view, health, isUp: () => this.#isUp }));
    const fleet = fleetApi({
      view,
      registry,
      reader: this.#reader,
      replacements: new FileReplacements(options),
      peers: options.peers,
      deployChange: this.#deployChange,
      resolvers: options.resolvers ?? [],
      pageSize: config["token-limit"],
      unavailable: () => health().reason,
    });
    for (const prefix of FLEET_PREFIXES) this.router.mount(prefix, fleet);
    this.router.on("GET /health", ({ response }) => {
      response.setHeader(OLDEST_PEER_HEADER, OLDEST_RELEASE);
      const now = health();
      sendJson(response, now.status === "ok" ? 200 : 503, now);
    });
  }

  /** Returns the findings of `flotilla doctor`. Rejects before {@link up}. */
  async diagnose(signal: AbortSignal): Promise<readonly Finding[]> {
    if (this.#doctor === undefined)
      throw new NodeError("store-unavailable", "the node is starting");
    return (await this.#doctor.run(signal)).findings;
  }

  /** Registers the remaining routes. */
  up({ units, engine, cluster }: UpNode): void {
    const { supervisor } = units;
    const { config, store, keys, view, models, registry, planner } = this.#options;
    const { machineId, commands, health, peers, resolvers = [], misspelt = [] } = this.#options;
    const { events, extensions } = this.#options;
    const { router } = this;
    const reader = this.#reader;
    const { checks = [] } = this.#options;
    const accepted = new AcceptedFindings({ store, keys, view });
    const doctor = new Doctor({ view, models, peers, reader, cluster, checks, accepted });
    this.#doctor = doctor;
    const metrics = lazyMetrics({
      // A diagnosis asks every machine, so only the machines that may lead make one for metrics.
      findings: async () => engine && (await doctor.recent())?.findings,
      machines: () => view.machines.size,
      units: () => view.units.size,
      loadedUnits: () => supervisor.list().length,
      unplacedUnits: () => this.#unplaced.size,
      engineLeading: () => engine?.leading ?? false,
      engineDecisions: () => engine?.decisions ?? 0,
      storeConnected: () => health().store,
      storeRevision: () => view.revision,
    });
    unitRoutes(router, {
      store,
      keys,
      view,
      models,
      registry,
      planner,
      reader,
      peers,
      resolvers,
      extensions,
      deployChange: this.#deployChange,
    });
    planRoutes(router, { view, models, strategy: config.strategy });
    rolloutRoutes(router, { view, registry, resolvers, deployChange: this.#deployChange });
    dashboardRoutes(router);
    tokenRoutes(router, { view, registry });
    reportRoutes(router, { view, peers, supervisor, health, cluster, config, misspelt, checks });
    doctorRoutes(router, doctor);
    downMachineRoutes(router, { store, keys, view });
    hostProbeRoute(router, view);
    runRoutes(router, { view, models, unplacedReason: (unit) => reader.info(unit)?.unplaced });
    rebalanceRoute(router, { store, keys, view, models, planner });
    eventRoutes(router, { store, keys, view, events, times: this.#options.eventTimes });
    machineRoutes(router, {
      lifetimeOf: (name, hash) => units.lifetimeOf(name, hash),
      view,
      models,
      supervisor,
      prepareRestart: (name) => units.prepareRestart(name),
      restart: (name) => units.restart(name, { mayStartFirst: true }),
      stopActivated: (name) => units.stopActivated(name),
      reader,
      machineId,
      publicIp: config["public-ip"],
      peers,
    });
    reloadRoutes(router, { view, reader, supervisor, machineId, peers });
    execRoutes(router, { view, reader, supervisor, machineId, peers, directory: commands });
    clusterRoutes(router, {
      store,
      view,
      domain: config.domain,
      cluster,
      registry,
      storeFiles: storeClientFiles(config),
      metrics: async () => {
        const sources = [metrics, ...(this.#options.metrics ?? [])];
        return (await Promise.all(sources.map((render) => render()))).join("");
      },
      serviceNames: () => declaredServices(view, models),
    });
    this.#isUp = true;
  }
}

/** Services that some unit of the cluster declares. */
function declaredServices(view: ClusterView, models: UnitModels): string[] {
  const names = new Set<string>();
  for (const [name, { value }] of view.units) {
    const service = models.get(name, value).model?.flotilla.service;
    if (service !== undefined) names.add(service);
  }
  return [...names].sort();
}
