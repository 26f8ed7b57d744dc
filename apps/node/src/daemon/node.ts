import { hostname } from "node:os";
import type { Health, KnownFinding } from "@flotilla/client";
import { anySignal, messageOf, sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { parseAddress } from "../address.js";
import { LastStateWriter } from "../agent/last-state.js";
import { publishMachineName } from "../agent/machine-name.js";
import { MachinePresence } from "../agent/machine-presence.js";
import { machineRecord } from "../agent/machine-record.js";
import { startMachineUnits } from "../agent/machine-units.js";
import { offlineFindings } from "../agent/offline-findings.js";
import { ApiServer } from "../api/api-server.js";
import { Authenticator } from "../api/auth/authenticator.js";
import { newPeerKey, PeerKey } from "../api/auth/peer-key.js";
import { EventTimes } from "../api/events/event-times.js";
import { FeedServer } from "../api/feed/feed-server.js";
import { workerFeed } from "../api/feed/worker-feed.js";
import { NodeRoutes } from "../api/node-routes.js";
import { Peers } from "../api/peers.js";
import { workerForwarding } from "../api/worker-forwarding.js";
import { type Closer, closeAll } from "../closers.js";
import { ApiCertificate } from "../config/api-certificate.js";
import { checkReach } from "../config/check-reach.js";
import { openDataDirectory } from "../config/data-directory.js";
import type { Config } from "../config/options.js";
import { FailoverBrake } from "../engine/failover/failover-brake.js";
import { countLateMachines } from "../engine/failover/late-machines.js";
import { startEngine } from "../engine/start-engine.js";
import { probeMachine } from "../probe-machine.js";
import { claimCluster, firstValue } from "../state/claim-cluster.js";
import { ClusterPlanner } from "../state/cluster-planner.js";
import { ClusterView } from "../state/cluster-view.js";
import { isMachineCertificate } from "../state/identity.js";
import { registryKeys } from "../state/keys.js";
import { Registry } from "../state/registry.js";
import { RestartGrace } from "../state/restart-grace.js";
import { UnitModels } from "../state/unit-models.js";
import { daemonStore } from "../store/daemon-store.js";
import { openStore } from "../store/open-store.js";
import { VERSION } from "../version.js";
import { machineAccess } from "./access.js";
import {
  CONSTRAINTS,
  capabilityUsers,
  FEATURE_KINDS,
  FEATURES,
  FOLLOWER_RULES,
} from "./features.js";
import { startDns } from "./listen-dns.js";
import { startsOffline } from "./offline-start.js";
import { openFeatures } from "./open-features.js";
import { isRecovering, markRecovery } from "./recovery-mark.js";
import { startRollCall } from "./roll-call.js";
import { type FlotillaNode, RunningNode } from "./running-node.js";

/** Configuration, logger and abort signal for {@link createNode}. */
export interface NodeOptions {
  readonly config: Config;
  readonly log: Logger;
  /** Cancels a start that is still waiting for the store. */
  readonly signal: AbortSignal;
  /** Set if the cluster is known to be running, as in a change of role. It turns `restart-grace` and `offline-start` off. */
  readonly clusterIsRunning?: boolean;
  /** Also serves the API on 127.0.0.1, with the same TLS and authorization. */
  readonly apiOnLoopback?: boolean;
}

/** Timeout of the store probe during shutdown, in milliseconds. */
const SHUTDOWN_PROBE_MS = 1_000;
const RETRY_MS = 1_000;

/**
 * Assembles a node: data directory, store, view of the cluster, runtime and supervisor, presence,
 * agent, engine, discovery, API. If a component fails to start, the earlier ones are closed.
 */
export async function createNode(options: NodeOptions): Promise<FlotillaNode> {
  const closers: Closer[] = [];
  try {
    return await assemble(options, closers);
  } catch (error) {
    await closeAll(closers, options.log);
    throw error;
  }
}

async function assemble(options: NodeOptions, closers: Closer[]): Promise<FlotillaNode> {
  const { config, log } = options;
  checkReach(config);
  const directory = openDataDirectory(config["data-dir"], config["cluster-id"]);
  closers.push({ what: "data directory", close: async () => directory[Symbol.dispose]() });
  const { machineId } = directory;
  // The embedded member created here belongs to this cluster, even if the others refuse it.
  if (config.store === "embedded") directory.keepCluster();

  const keys = registryKeys(config["key-prefix"], FEATURE_KINDS);
  const models = new UnitModels();
  // The store takes connections before there is a view.
  const policy: { view?: ClusterView } = {};
  const listedView = (): ClusterView | undefined => (policy.view?.listed ? policy.view : undefined);
  const { authorizer, isWorker, isForeign, misspelt } = machineAccess(
    config,
    { keys, models, view: listedView },
    log,
  );
  const { store, signal } = await openStore({
    ...options,
    directory,
    authorizer,
    isWorker,
    isForeign,
  });
  closers.push({ what: "store", close: () => store.close() });
  const adapted = daemonStore(store, { config, prefix: keys.prefix, log });
  const { keyValue } = adapted;
  const { requestBytes } = store;

  const access = new ApiCertificate(config);
  const ttlMs = config["machine-ttl"] * 1_000;
  const feedParts = { store: keyValue, keys, machineId, ttlMs, log };
  const feed = isWorker
    ? workerFeed({ ...feedParts, view: listedView, tls: () => access.tls })
    : undefined;
  const view = new ClusterView({
    feed,
    store: keyValue,
    keys,
    constraints: CONSTRAINTS,
    resume: !adapted.isForeign,
    onError: (error) => log.warn({ reason: messageOf(error) }, "cluster watch failed; retrying"),
  });
  policy.view = view;
  const isForced = config["force-new-cluster"];
  const skipsGrace =
    directory.isNew || options.clusterIsRunning || isRecovering(directory.path, isForced);
  const grace = new RestartGrace(view, {
    graceMs: skipsGrace ? 0 : config["restart-grace"] * 1_000,
    ttlMs,
    now: () => performance.now(),
  });
  const mayLead = config.engine && !isWorker;
  const brake = mayLead
    ? new FailoverBrake({
        view,
        models,
        ttlMs,
        now: () => performance.now(),
        probe: (machine) => probeMachine(machine, access.tls),
        countLate: () => countLateMachines(store, keys),
        log: log.child({ part: "engine" }),
      })
    : undefined;
  const planner = new ClusterPlanner(view, models, config.strategy, grace, brake);
  const registry = new Registry({ store: keyValue, keys, view });
  const known = { config, store: keyValue, keys, view, models, planner, registry, machineId, log };

  const authenticator = new Authenticator(view, machineId);
  const peers = new Peers({ view, authenticator, tls: () => access.tls });
  authenticator.trusted = () => access.tls?.ca;
  authenticator.requiresCertificate = isMachineCertificate(access.tls?.cert);
  const context = { ...known, directory, member: store, adapted, peers, snapshots: authorizer };
  const features = await openFeatures(FEATURES, context, closers);
  const resolvers = features.flatMap(({ resolver }) => resolver ?? []);
  const eventTimes = new EventTimes({ ...known, isWorker });
  closers.push({ what: "event times", close: () => eventTimes.close() });
  const routes = new NodeRoutes({
    ...known,
    eventTimes,
    commands: directory.commands,
    health,
    peers,
    misspelt,
    resolvers,
    checks: [
      { machine: coreFindings },
      { machine: () => dns?.findings() ?? [] },
      ...features.flatMap(({ checks }) => checks ?? []),
    ],
    metrics: features.flatMap(({ metrics }) => metrics ?? []),
    events: Object.assign({}, ...features.map(({ events }) => events)),
    extensions: features.flatMap(({ unitRoutes }) => unitRoutes ?? []),
  });
  if (feed) routes.router.intercept(workerForwarding({ view, feed, tls: () => access.tls }));
  else {
    const hasStore = (): boolean => health().store;
    new FeedServer({ ...known, rules: FOLLOWER_RULES, hasStore }).addRoute(routes.router);
  }
  const api = await ApiServer.start({
    router: routes.router,
    address: parseAddress(config["listen-api"]),
    alsoOnLoopback: options.apiOnLoopback === true,
    socket: directory.socket,
    tls: access.tls,
    currentTls: () => access.tls,
    authenticator,
    log,
  });
  closers.push({ what: "api", close: () => api[Symbol.asyncDispose]() });
  view.onChange(() => api.reauthorize());

  const version = features.find((feature) => feature.version)?.version ?? VERSION;
  const capabilities = features.flatMap((feature) => feature.capabilities ?? []);
  const record = machineRecord(config, directory, api, capabilities, version);
  const presence = new MachinePresence({
    store: keyValue,
    keys,
    ttlSeconds: config["machine-ttl"],
    log,
    follows: (signal) => store.follows(signal),
    isOnlyMember: () => store.member?.status().members.length === 1,
    record: { ...record, ...(isWorker && { worker: true }) },
  });
  if (brake) presence.onBeat(() => brake.beat());
  let up = false;
  function health(): Health {
    const reachable = presence.validMs > 0;
    if (reachable && up) return { status: "ok", machine: machineId, store: true };
    const silent = "the store has not answered for longer than the machine's TTL";
    const reason = presence.problem ?? (up ? silent : "the node is starting");
    return { status: "degraded", machine: machineId, store: reachable, reason };
  }

  function coreFindings(): KnownFinding[] {
    if (!view.isSaved) return (engine?.leading && brake?.findings()) || [];
    return offlineFindings(config.name, units.leftOut(), units.supervisor.list());
  }

  const dns = await startDns(config, keyValue, closers);
  closers.push({ what: "view", close: () => view[Symbol.asyncDispose]() });
  /**
   * Components that take part in the cluster are listed separately, because a handover does not
   * close them.
   */
  const joined: Closer[] = [];
  closers.push({ what: "node", close: () => closeAll(joined, log, storeAnswers) });

  const ending = new AbortController();
  const joinSignal = anySignal([signal, ending.signal]);
  closers.push({ what: "join", close: async () => ending.abort() });
  joined.push({ what: "presence", close: () => presence.leave(), needsStore: true });
  const retry = { log, signal: joinSignal, whySilent: () => store.whySilent() };
  const contact = adapted
    .prepare(joinSignal)
    .then(() => claimCluster(keyValue, keys, config["cluster-id"], retry));
  const registered = contact.then(async () => {
    directory.keepCluster();
    if (!isWorker) {
      const peerKey = await firstValue(keyValue, keys.peerKey, newPeerKey(), retry);
      authenticator.peerKey = new PeerKey(peerKey);
    }
    view.start();
    await presence.start(joinSignal);
    await view.reaches(1, joinSignal);
  });
  registered.catch(() => undefined);
  const dataDirectory = directory.path;
  const waitMs = options.clusterIsRunning ? 0 : config["offline-start"] * 1_000;
  const isOffline = await startsOffline({ ...known, contact, waitMs, dataDirectory, record });
  if (!isOffline) await registered;
  // Until the store answers, the machine signs only its requests to itself.
  else if (!isWorker) authenticator.peerKey ??= new PeerKey(newPeerKey());

  const hasStore = store.member !== undefined;
  const lastState = new LastStateWriter({ ...known, dataDirectory, hasStore });
  const saveState = (): Promise<void> => lastState.save();
  const hooks = features.flatMap((feature) => feature.hooks ?? []);
  const proxyDrains = features.flatMap((feature) => feature.proxyDrain ?? []);
  const units = await startMachineUnits({
    ...known,
    directory,
    presence,
    hooks,
    proxyDrains,
    saveState,
  });
  const intervalMs = config["engine-interval"] * 1_000;
  const gates = features.flatMap(({ rolloutGate }) => rolloutGate ?? []);
  const beforePlan = async (leadership: number): Promise<void> => {
    for (const feature of features) await feature.beforePlan?.(leadership);
  };
  const leads = { ...known, requestBytes, presence, intervalMs, gates, beforePlan, brake };
  const engine = mayLead ? startEngine(leads) : undefined;
  if (engine) joined.push({ what: "engine", close: () => engine.resign(), needsStore: true });
  joined.push(...units.closers);
  closers.push({ what: "saved state", close: () => lastState.close() });
  const advice = Object.assign({}, ...features.map((feature) => feature.advice));
  const diagnose = routes.diagnose.bind(routes);
  const parts = {
    api,
    router: routes.router,
    presence,
    units,
    engine,
    resolvers,
    advice,
    capabilityUsers,
    diagnose,
  };
  // Only now, because units left by the previous flotillad wait only briefly to be adopted.
  if (!isOffline) await announce();
  const joinedLate = isOffline ? joinLate() : Promise.resolve();
  const node = new RunningNode({
    ...known,
    version,
    socket: directory.socket,
    member: store,
    dns,
    access,
    api,
    presence,
    units,
    features,
    engine,
    health,
    storeAnswers,
    joinFailed: joinedLate.then(() => new Promise<never>(() => undefined)),
    async beforeEnd() {
      ending.abort();
      await Promise.all([lastState.close(), joinedLate.catch(() => undefined)]);
    },
    joined,
    closers,
  });
  for (const feature of features) feature.start?.(parts);
  routes.up({ units, engine, cluster: () => node.cluster() });
  up = true;
  if (!isOffline) finish();
  return node;

  async function announce(): Promise<void> {
    const named = await publishMachineName({ ...known, presence, port: api.address.port });
    closers.push({ what: "machine name", close: () => named.deregister() });
    closers.push({ what: "roll call", close: startRollCall(context, parts) });
  }

  function finish(): void {
    markRecovery(directory.path, isForced);
    void units.published().then(() => presence.forgetPredecessor());
    log.info({ machine: machineId, api: api.url, host: hostname() }, "node is up");
  }

  /** Completes a start without a quorum. */
  async function joinLate(): Promise<void> {
    try {
      await registered;
    } catch (error) {
      if (options.signal.aborted || ending.signal.aborted) return;
      // The cluster refuses this machine, for example as a copy of another.
      units.abandon();
      throw error;
    }
    while (!joinSignal.aborted) {
      try {
        return await announce().then(finish);
      } catch (error) {
        log.warn({ reason: messageOf(error) }, "cannot publish the machine's name; retrying");
        await sleep(RETRY_MS, joinSignal);
      }
    }
  }

  async function storeAnswers(): Promise<boolean> {
    try {
      await keyValue.get(keys.cluster, { signal: AbortSignal.timeout(SHUTDOWN_PROBE_MS) });
      return true;
    } catch {
      return false;
    }
  }
}
