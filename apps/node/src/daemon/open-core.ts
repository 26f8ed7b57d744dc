import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { Authenticator } from "../api/auth/authenticator.js";
import type { FeedClient } from "../api/feed/feed-client.js";
import { workerFeed } from "../api/feed/worker-feed.js";
import { Peers } from "../api/peers.js";
import type { Closer } from "../closers.js";
import { ApiCertificate } from "../config/api-certificate.js";
import { type DataDirectory, openDataDirectory } from "../config/data-directory.js";
import type { MisspeltVariable } from "../config/misspelt-variables.js";
import type { Config } from "../config/options.js";
import { FailoverBrake } from "../engine/failover/failover-brake.js";
import { countLateMachines } from "../engine/failover/late-machines.js";
import { Successors } from "../engine/replacements/successors.js";
import type { FeatureContext } from "../features/feature.js";
import { withPodMembers } from "../features/pods/index.js";
import { probeMachine } from "../probe-machine.js";
import { registryKeys } from "../state/keys.js";
import { isMachineCertificate } from "../state/membership/identity.js";
import { ClusterPlanner } from "../state/placement/cluster-planner.js";
import { RestartGrace } from "../state/placement/restart-grace.js";
import { UnitModels } from "../state/units/unit-models.js";
import { ClusterView } from "../state/view/cluster-view.js";
import { Registry } from "../state/writes/registry.js";
import { daemonStore } from "../store/daemon-store.js";
import { openStore } from "../store/open-store.js";
import { machineAccess } from "./access.js";
import { CONSTRAINTS, FEATURE_KINDS } from "./features.js";
import { isRecovering } from "./recovery-mark.js";

/** Configuration, logger and abort signal for `createNode`. */
export interface NodeOptions {
  readonly config: Config;
  readonly log: Logger;
  /** Cancels a start that is still waiting for the store. */
  readonly signal: AbortSignal;
  /** Set if the cluster is known to be running, as in a change of role. It turns `restart-grace` and `offline-start` off. */
  readonly clusterIsRunning?: boolean;
  /** Also serves the API on 127.0.0.1, with the same TLS and authorization. */
  readonly apiOnLoopback?: boolean;
  /** The tunnel to the machines at other sites. It outlasts the node. */
  readonly underlay?: FeatureContext["underlay"];
}

/** The parts of the daemon that exist before its features. None of them has read the store yet. */
export interface Core {
  /** The parts that features may use. */
  readonly context: FeatureContext;
  /** Aborts if the start is cancelled or the store fails. */
  readonly signal: AbortSignal;
  readonly isWorker: boolean;
  readonly certificate: ApiCertificate;
  readonly authenticator: Authenticator;
  /** A worker's source of records. A manager follows the store itself. */
  readonly feed: FeedClient | undefined;
  readonly mayLead: boolean;
  /** Delays failovers. Only a machine that may lead has one. */
  readonly brake: FailoverBrake | undefined;
  /** The present TTL of the machine's lease, for the parts that exist before it. Each heartbeat sets it. */
  readonly ttl: { ms: number };
  readonly misspelt: readonly MisspeltVariable[];
}

/** Opens the data directory and the store, and creates the view of the cluster, which is still empty. */
export async function openCore(options: NodeOptions, closers: Closer[]): Promise<Core> {
  const { config, log } = options;
  const ttlMs = config["machine-ttl"] * 1_000;
  const ttl = { ms: ttlMs };
  const now = (): number => performance.now();
  const keys = registryKeys(config["key-prefix"], FEATURE_KINDS);
  const models = new UnitModels();

  const directory = openDataDirectory(config["data-dir"], config["cluster-id"]);
  closers.push({ what: "data directory", close: async () => directory[Symbol.dispose]() });
  const { machineId } = directory;
  // The embedded member created here belongs to this cluster, even if the others refuse it.
  if (config.store === "embedded") directory.keepCluster();

  // Open the store. It takes connections before there is a view, so its authorizer asks for one each time.
  let createdView: ClusterView | undefined;
  const listedView = (): ClusterView | undefined => (createdView?.listed ? createdView : undefined);
  const access = machineAccess(config, { keys, models, view: listedView }, log);
  const { authorizer, isWorker, isForeign, misspelt } = access;
  const { store: member, signal } = await openStore({
    config,
    log,
    signal: options.signal,
    directory,
    authorizer,
    isWorker,
    isForeign,
    ttlMs: () => ttl.ms,
  });
  closers.push({ what: "store", close: () => member.close() });
  const adapted = daemonStore(member, { config, prefix: keys.prefix, log });
  const { keyValue } = adapted;

  // Create the view. A reload may replace the certificate, so its users ask for it each time.
  const certificate = new ApiCertificate(config, log);
  const tls = (): ApiCertificate["tls"] => certificate.tls;
  const feed = isWorker
    ? workerFeed({
        store: keyValue,
        keys,
        machineId,
        ttlMs: () => ttl.ms,
        log,
        view: listedView,
        tls,
      })
    : undefined;
  const view = new ClusterView({
    feed,
    store: keyValue,
    keys,
    constraints: CONSTRAINTS,
    resume: !adapted.isForeign,
    onError: (error) => log.warn({ reason: messageOf(error) }, "cluster watch failed; retrying"),
  });
  createdView = view;
  const store = isWorker ? keyValue : withPodMembers(keyValue, { keys, view, models });

  // Create the planner, with the two parts that make it wait for missing machines.
  const grace = new RestartGrace(view, { graceMs: restartGraceMs(options, directory), ttlMs, now });
  const mayLead = config.engine && !isWorker;
  const brake = mayLead
    ? new FailoverBrake({
        view,
        models,
        ttlMs: () => ttl.ms,
        now,
        probe: (machine) => probeMachine(machine, tls()),
        countLate: () => countLateMachines(member, keys),
        log: log.child({ part: "engine" }),
      })
    : undefined;
  const planner = new ClusterPlanner(view, models, config.strategy, grace, brake);
  const registry = new Registry({ store, keys, view });

  // Authenticate the requests from and to other machines.
  const authenticator = new Authenticator(view, machineId);
  authenticator.trusted = () => tls()?.ca;
  authenticator.requiresCertificate = isMachineCertificate(tls()?.cert);
  const peers = new Peers({ view, authenticator, tls });

  const context: FeatureContext = {
    config,
    directory,
    member,
    store,
    adapted,
    keys,
    view,
    models,
    planner,
    successors: new Successors({ view, models, planner }),
    registry,
    peers,
    snapshots: authorizer,
    underlay: options.underlay,
    machineId,
    log,
  };
  return {
    context,
    signal,
    isWorker,
    certificate,
    authenticator,
    feed,
    mayLead,
    brake,
    ttl,
    misspelt,
  };
}

/** Returns how long machines get to return, in case this start is part of a restart of the whole cluster. */
function restartGraceMs(
  { config, clusterIsRunning }: NodeOptions,
  directory: DataDirectory,
): number {
  if (directory.isNew || clusterIsRunning) return 0;
  if (isRecovering(directory.path, config["force-new-cluster"])) return 0;
  return config["restart-grace"] * 1_000;
}
