import { createHash } from "node:crypto";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { publishMachineName } from "../../src/agent/machine-name.js";
import { MachinePresence } from "../../src/agent/machine-presence.js";
import { type MachineUnits, startMachineUnits } from "../../src/agent/machine-units.js";
import { closeAll } from "../../src/closers.js";
import type { DataDirectory } from "../../src/config/data-directory.js";
import type { Config } from "../../src/config/options.js";
import { CONSTRAINTS, FEATURE_KINDS } from "../../src/daemon/features.js";
import { messageOf } from "../../src/errors.js";
import { ClusterPlanner } from "../../src/state/cluster-planner.js";
import { ClusterView } from "../../src/state/cluster-view.js";
import { registryKeys } from "../../src/state/keys.js";
import { UnitModels } from "../../src/state/unit-models.js";
import { openExternalStore } from "../../src/store/external-store.js";
import { startIdleHost } from "./idle-host.js";

/** The settings that all machines of a process have. */
export interface MachineContext {
  readonly config: Config;
  readonly path: string;
  readonly isWorker: boolean;
  readonly log: Logger;
}

/** A copy of the cluster state, and what a daemon derives from it. */
export interface Replica {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

/** The agent side of a daemon. */
export interface SimulatedMachine {
  readonly id: string;
  readonly view: ClusterView;
  readonly units: MachineUnits;
  /** Drops the connection without revoking a lease, as a power loss does. */
  kill(): Promise<void>;
}

/** IDs are as long and as scattered as real ones. */
export function machineIdOf(index: number): string {
  return createHash("sha256").update(String(index)).digest("hex").slice(0, 32);
}

/** Connects to the store as a worker, or a machine with an external etcd, does. */
export function connectStore(context: MachineContext): ReturnType<typeof openExternalStore> {
  return openExternalStore({ ...context, directory: { path: context.path } });
}

export function startReplica(store: KeyValue, { config, isWorker, log }: MachineContext): Replica {
  const view = new ClusterView({
    constraints: CONSTRAINTS,
    store,
    keys: registryKeys(config["key-prefix"], FEATURE_KINDS),
    resume: isWorker,
    onError: (error) => log.warn({ reason: messageOf(error) }, "cluster watch failed; retrying"),
  });
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  view.start();
  return { view, models, planner };
}

/** Registers a machine and starts its agent. Without `shared`, it keeps a view of its own. */
export async function startMachine(
  index: number,
  context: MachineContext,
  shared: Replica | undefined,
): Promise<SimulatedMachine> {
  const { config, path, log } = context;
  const { signal } = new AbortController();
  const machineId = machineIdOf(index);
  const name = `simulated-${index}`;
  const connection = connectStore(context);
  const store = connection.keyValue;
  const keys = registryKeys(config["key-prefix"], FEATURE_KINDS);
  const replica = shared ?? startReplica(store, context);
  const ttlSeconds = config["machine-ttl"];
  const presence = new MachinePresence({
    store,
    keys,
    ttlSeconds,
    log,
    record: {
      id: machineId,
      name,
      ip: "127.0.0.1",
      metadata: { simulated: "yes" },
      // A simulated machine serves no API.
      api: "",
      version: "0.0.0",
      directoryId: machineId,
      bootId: machineId,
      schedulable: true,
      capabilities: ["wait-for"],
    },
  });
  await presence.start(signal);
  await replica.view.reaches(1, signal);
  const directory = { machineId, commands: path } as DataDirectory;
  const parts = { ...replica, config, directory, store, keys, presence, log };
  const units = await startMachineUnits({ ...parts, startHost: startIdleHost });
  const named = await publishMachineName({
    ...parts,
    config: { ...config, name },
    machineId,
    port: 1,
  });
  return {
    id: machineId,
    view: replica.view,
    units,
    async kill() {
      const unwatched = shared === undefined ? replica.view[Symbol.asyncDispose]() : undefined;
      await connection.close();
      const closed = closeAll([...units.closers], log);
      await Promise.allSettled([unwatched, closed, presence.leave(), named.deregister()]);
    },
  };
}
