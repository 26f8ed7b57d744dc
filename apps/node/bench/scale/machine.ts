import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import { publishMachineName } from "../../src/agent/discovery/machine-name.js";
import type { MachineUnits } from "../../src/agent/machine-units.js";
import { adaptiveTtl } from "../../src/agent/presence/adaptive-ttl.js";
import { MachinePresence } from "../../src/agent/presence/machine-presence.js";
import { startMachineUnits } from "../../src/agent/start-machine-units.js";
import type { FeedClient } from "../../src/api/feed/feed-client.js";
import { workerFeed } from "../../src/api/feed/worker-feed.js";
import { closeAll } from "../../src/closers.js";
import type { DataDirectory } from "../../src/config/data-directory.js";
import { loadConfig } from "../../src/config/load-config.js";
import { CONSTRAINTS, FEATURE_KINDS } from "../../src/daemon/features.js";
import { registryKeys } from "../../src/state/keys.js";
import { ClusterPlanner } from "../../src/state/placement/cluster-planner.js";
import { UnitModels } from "../../src/state/units/unit-models.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";
import { daemonStore } from "../../src/store/daemon-store.js";
import { openExternalStore } from "../../src/store/external-store.js";
import type { Enrolled } from "./enroll.js";
import { startIdleHost } from "./idle-host.js";
import { BYSTANDER, type GroupOptions, machineIdOf } from "./protocol.js";

const keys = registryKeys("/flotilla/", FEATURE_KINDS);

/** The agent side of a daemon. */
export interface SimulatedMachine {
  readonly id: string;
  readonly view: ClusterView;
  readonly units: MachineUnits;
  readonly feed: FeedClient;
  readonly presence: MachinePresence;
  /** Drops the connection without revoking a lease, as a power loss does. */
  kill(): Promise<void>;
}

/** Registers a machine, and starts its view and its agent. */
export async function startMachine(
  { index, name, ip, credentials, storeFlags }: Enrolled,
  { path, etcdAddress, ttlSeconds }: GroupOptions,
  log: Logger,
): Promise<SimulatedMachine> {
  const { signal } = new AbortController();
  const machineId = machineIdOf(index);
  const isForeign = etcdAddress !== undefined;
  const ttlFlag = ttlSeconds !== undefined && { "machine-ttl": String(ttlSeconds) };
  const flags = { ...storeFlags, ...ttlFlag, name, "public-ip": ip };
  const config = loadConfig({ flags, environment: {}, hasManagersStore: !isForeign });

  let presentTtlMs = config["machine-ttl"] * 1_000;
  const ttlMs = (): number => presentTtlMs;
  const own = { path: await mkdtemp(join(path, "machine-")) };
  const connection = openExternalStore({
    config,
    log,
    ttlMs,
    isWorker: true,
    isForeign,
    directory: own,
  });
  const adapted = daemonStore(connection, { config, prefix: keys.prefix, log });
  const { keyValue: store, leases } = adapted;
  await adapted.prepare(signal);

  const listedView = (): ClusterView | undefined => (view.listed ? view : undefined);
  const feed = workerFeed({
    store,
    keys,
    machineId,
    ttlMs,
    log,
    view: listedView,
    tls: () => credentials,
  });
  const view: ClusterView = new ClusterView({
    store,
    keys,
    feed,
    constraints: CONSTRAINTS,
    resume: !isForeign,
    onError: (error) => log.warn({ reason: messageOf(error) }, "cluster watch failed; retrying"),
  });
  const models = new UnitModels();
  const replica = { view, models, planner: new ClusterPlanner(view, models) };
  view.start();

  const presence = new MachinePresence({
    store,
    keys,
    ttlSeconds: config["machine-ttl"],
    adaptive: adaptiveTtl(config["machine-ttl-max"], leases, view),
    log,
    record: {
      id: machineId,
      name,
      ip,
      metadata: index === BYSTANDER ? {} : { simulated: "yes" },
      // A simulated machine serves no API.
      api: "",
      version: "0.0.0",
      directoryId: machineId,
      bootId: machineId,
      worker: true,
      schedulable: true,
      capabilities: ["wait-for"],
    },
  });
  presence.onBeat(() => {
    presentTtlMs = presence.ttlSeconds * 1_000;
  });
  await presence.start(signal);
  await view.reaches(1, signal);
  const directory = { ...own, machineId, commands: path } as DataDirectory;
  const parts = { ...replica, config, directory, store, keys, presence, log };
  const units = await startMachineUnits({ ...parts, startHost: startIdleHost });
  await publishMachineName({ endpoints: units.endpoints, config, machineId, port: 1 });
  return {
    id: machineId,
    view,
    feed,
    presence,
    units,
    async kill() {
      const unwatched = view[Symbol.asyncDispose]();
      await connection.close();
      const closed = closeAll([...units.closers], log);
      await Promise.allSettled([unwatched, closed, presence.leave()]);
    },
  };
}
