import type { Health, KnownFinding } from "@flotilla/client";
import type { Capability } from "@flotilla/internal";
import type { MachineUnits } from "../agent/machine-units.js";
import { LastStateWriter } from "../agent/offline/last-state.js";
import { offlineFindings } from "../agent/offline/offline-findings.js";
import { adaptiveTtl } from "../agent/presence/adaptive-ttl.js";
import { withConstantCapabilities } from "../agent/presence/constant-capabilities.js";
import { MachinePresence } from "../agent/presence/machine-presence.js";
import { machineRecord } from "../agent/presence/machine-record.js";
import { startMachineUnits } from "../agent/start-machine-units.js";
import type { Checks } from "../api/doctor/checks.js";
import { reportingTo } from "../background-task.js";
import { type Closer, closeAll } from "../closers.js";
import { checkReach } from "../config/check-reach.js";
import type { Engine } from "../engine/engine.js";
import { startEngine } from "../engine/start-engine.js";
import type { Feature, FeatureContext, RunningParts } from "../features/feature.js";
import { MIGRATIONS } from "../features/migrations/index.js";
import type { MachineRecord } from "../state/records.js";
import { hasAdaptiveTtl } from "../store/lease-ttl.js";
import { TaskFailures } from "../task-failures.js";
import { VERSION } from "../version.js";
import { detectFailures } from "./detect-failures.js";
import { capabilityUsers, FEATURES } from "./features.js";
import { startDns } from "./listen-dns.js";
import { type Core, type NodeOptions, openCore } from "./open-core.js";
import { openFeatures } from "./open-features.js";
import { Registration } from "./registration.js";
import { type FlotillaNode, RunningNode } from "./running-node.js";
import { serveApi } from "./serve-api.js";

export type { NodeOptions };

/** Timeout of the store probe during shutdown, in milliseconds. */
const SHUTDOWN_PROBE_MS = 1_000;

/** The capabilities that belong to no feature. */
const OF_CORE: readonly Capability[] = ["host-probes", "successors"];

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

/** Starts the components in order, and adds each to `closers`, which a shutdown runs in reverse. */
async function assemble(options: NodeOptions, closers: Closer[]): Promise<FlotillaNode> {
  checkReach(options.config);
  const failures = new TaskFailures(() => performance.now());
  const core = await openCore({ ...options, log: reportingTo(failures, options.log) }, closers);
  const { context } = core;
  const { config, store, view, machineId, log } = context;
  const features = await openFeatures(FEATURES, context, closers);

  // Serve the API first: the machine's record has its address. The callbacks read parts created below.
  let isUp = false;
  const health = (): Health => healthOf(machineId, presence, isUp);
  const checks: Checks[] = [
    { machine: () => coreFindings(core, running) },
    { machine: () => failures.findings(config.name, view.engine?.value === machineId) },
    { machine: () => dns?.findings() ?? [] },
  ];
  const alsoOnLoopback = options.apiOnLoopback === true;
  const { api, routes } = await serveApi(
    core,
    { features, health, checks, alsoOnLoopback },
    closers,
  );

  // Describe the machine, and serve the cluster's names.
  const version = features.find((feature) => feature.version)?.version ?? VERSION;
  const ofFeatures = features.flatMap((feature) => feature.capabilities ?? []);
  const capabilities = withConstantCapabilities([...ofFeatures, ...OF_CORE], context.member);
  const record = machineRecord(config, context.directory, api, capabilities, version);
  const containerHost = features.find((feature) => feature.containerHost)?.containerHost;
  const presence = createPresence(core, {
    ...record,
    dataVersion: MIGRATIONS.length,
    minTtlSeconds: config["machine-ttl"],
    ...(containerHost && { containerHost }),
  });
  const dns = await startDns(config, store, closers);
  closers.push({ what: "view", close: () => view[Symbol.asyncDispose]() });

  // Join the cluster. The steps that leave it again have their own list, because a handover skips them.
  const leaveSteps: Closer[] = [];
  const storeAnswers = (): Promise<boolean> => probeStore(context);
  closers.push({ what: "node", close: () => closeAll(leaveSteps, log, storeAnswers) });
  leaveSteps.push({ what: "presence", close: () => presence.leave(), needsStore: true });
  const registration = new Registration(core, options, { presence, features }, closers);
  const { isOffline } = await registration.waitForStore(record);

  // Run the units and the engine. In a shutdown, the units stop before the engine resigns.
  const lastState = createLastStateWriter(context);
  const units = await startUnits(context, features, presence, lastState);
  const engine = core.mayLead ? campaign(core, features, presence) : undefined;
  if (engine) leaveSteps.push({ what: "engine", close: () => engine.resign(), needsStore: true });
  leaveSteps.push(...units.closers);
  closers.push({ what: "saved state", close: () => lastState.close() });
  const detector = detectFailures(context);
  if (detector)
    closers.push({ what: "failure detector", close: () => detector[Symbol.asyncDispose]() });
  const running: RunningParts = {
    api,
    router: routes.router,
    presence,
    units,
    engine,
    resolvers: features.flatMap((feature) => feature.resolver ?? []),
    advice: Object.assign({}, ...features.map((feature) => feature.advice)),
    capabilityUsers,
    diagnose: (signal) => routes.diagnose(signal),
  };

  // Announce the machine only now, because the previous daemon's units wait only briefly to be adopted.
  if (!isOffline) await registration.announce(running);
  const joined = isOffline ? registration.completeLate(running) : Promise.resolve();
  const node = new RunningNode(context, running, {
    version,
    dns,
    certificate: core.certificate,
    features,
    health,
    storeAnswers,
    joined,
    async beforeEnd() {
      registration.cancel();
      await Promise.all([lastState.close(), joined.catch(() => undefined)]);
    },
    leaveSteps,
    closers,
  });

  // Start the features, and serve the remaining routes.
  for (const feature of features) feature.start?.(running);
  routes.up({ units, engine, cluster: () => node.cluster() });
  isUp = true;
  if (!isOffline) registration.complete(running);
  return node;
}

function createPresence(
  { context, isWorker, brake, ttl }: Core,
  record: MachineRecord,
): MachinePresence {
  const { config, member: nodeStore, store, keys, view, log } = context;
  const { leases } = context.adapted;
  const maxSeconds = config["machine-ttl-max"];
  const adapts = hasAdaptiveTtl(config);
  const presence = new MachinePresence({
    store,
    keys,
    ttlSeconds: config["machine-ttl"],
    adaptive: adapts ? adaptiveTtl(maxSeconds, leases, view) : undefined,
    log,
    follows: (signal) => nodeStore.follows(signal),
    isOnlyMember: () => nodeStore.member?.status().members.length === 1,
    isMarkedDown: (revision) =>
      view.revision >= revision && view.machines.get(record.id)?.value.bootId !== record.bootId,
    record: isWorker ? { ...record, worker: true } : record,
  });
  presence.onBeat(() => {
    ttl.ms = presence.ttlSeconds * 1_000;
    brake?.beat();
  });
  return presence;
}

function createLastStateWriter(context: FeatureContext): LastStateWriter {
  const { directory, member: nodeStore, keys, view, models, planner, machineId, log } = context;
  return new LastStateWriter({
    keys,
    view,
    models,
    planner,
    machineId,
    log,
    dataDirectory: directory.path,
    hasStore: nodeStore.member !== undefined,
  });
}

function startUnits(
  context: FeatureContext,
  features: readonly Feature[],
  presence: MachinePresence,
  lastState: LastStateWriter,
): Promise<MachineUnits> {
  const { config, directory, store, keys, view, models, planner, log } = context;
  return startMachineUnits({
    config,
    directory,
    store,
    keys,
    view,
    models,
    planner,
    presence,
    hooks: features.flatMap((feature) => feature.hooks ?? []),
    aheadHooks: features.flatMap((feature) => feature.aheadHook ?? []),
    proxyDrains: features.flatMap((feature) => feature.proxyDrain ?? []),
    saveState: () => lastState.save(),
    async recordData(unit) {
      for (const feature of features) await feature.beforeUnitStop?.(unit);
    },
    log,
  });
}

/** Starts this machine's engine, which acts once it is elected. */
function campaign(
  { context, brake }: Core,
  features: readonly Feature[],
  presence: MachinePresence,
): Engine {
  const { config, member, store, keys, view, models, planner, machineId, log } = context;
  return startEngine({
    store,
    keys,
    view,
    models,
    planner,
    machineId,
    presence,
    brake,
    requestBytes: member.requestBytes,
    intervalMs: config["engine-interval"] * 1_000,
    gates: features.flatMap((feature) => feature.rolloutGate ?? []),
    successors: context.successors,
    fetchImages: features.find((feature) => feature.fetchImages)?.fetchImages,
    async beforePlan(leadership) {
      for (const feature of features) await feature.beforePlan?.(leadership);
    },
    log,
  });
}

function healthOf(machine: string, presence: MachinePresence, isUp: boolean): Health {
  const hasLease = presence.validMs > 0;
  if (hasLease && isUp) return { status: "ok", machine, store: true };

  const silent = "the store has not answered for longer than the machine's TTL";
  const reason = presence.problem ?? (isUp ? silent : "the node is starting");
  return { status: "degraded", machine, store: hasLease, reason };
}

/** Reports an offline start or, on the leader, delayed failovers. */
function coreFindings({ context, brake }: Core, { units, engine }: RunningParts): KnownFinding[] {
  const { config, view } = context;
  if (view.isSaved) return offlineFindings(config.name, units.leftOut(), units.supervisor.list());
  return brake && engine?.leading ? brake.findings() : [];
}

/** Tells whether the store answers a read. */
async function probeStore({ store, keys }: FeatureContext): Promise<boolean> {
  try {
    await store.get(keys.cluster, { signal: AbortSignal.timeout(SHUTDOWN_PROBE_MS) });
    return true;
  } catch {
    return false;
  }
}
