import { createHash } from "node:crypto";
import { Connection } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import { publishMachineName } from "../../src/agent/machine-name.js";
import { MachinePresence } from "../../src/agent/machine-presence.js";
import type { MachineUnits } from "../../src/agent/machine-units.js";
import { startMachineUnits } from "../../src/agent/start-machine-units.js";
import { PeerKey } from "../../src/api/auth/peer-key.js";
import { FeedClient, type FeedManager } from "../../src/api/feed/feed-client.js";
import { closeAll } from "../../src/closers.js";
import type { DataDirectory } from "../../src/config/data-directory.js";
import type { Config } from "../../src/config/options.js";
import { CONSTRAINTS, FEATURE_KINDS } from "../../src/daemon/features.js";
import { ClusterPlanner } from "../../src/state/cluster-planner.js";
import { ClusterView } from "../../src/state/cluster-view.js";
import { registryKeys } from "../../src/state/keys.js";
import { textOf } from "../../src/state/records.js";
import { UnitModels } from "../../src/state/unit-models.js";
import { openExternalStore } from "../../src/store/external-store.js";
import { startIdleHost } from "./idle-host.js";
import { BYSTANDER } from "./protocol.js";

const keys = registryKeys("/flotilla/", FEATURE_KINDS);

/** The settings that all machines of a process have. */
export interface MachineContext {
  readonly config: Config;
  readonly path: string;
  readonly isWorker: boolean;
  readonly managerApi: string;
  readonly log: Logger;
}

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

/** IDs are as long and as scattered as real ones. */
export function machineIdOf(index: number): string {
  return createHash("sha256").update(String(index)).digest("hex").slice(0, 32);
}

/** Gets a machine's records from the manager. Without TLS, the peer key stands in for its certificate. */
function feedOf(store: KeyValue, machineId: string, context: MachineContext): FeedClient {
  const { config, managerApi, log } = context;
  return new FeedClient({
    keys,
    machineId,
    log,
    ttlMs: () => config["machine-ttl"] * 1_000,
    probeStore: (signal) => store.get(keys.cluster, { signal }),
    async managers(signal) {
      const key = new PeerKey(textOf((await store.get(keys.peerKey, { signal }))!.value));
      const open: FeedManager["open"] = (request) => {
        const headers = {
          ...request.headers,
          authorization: key.sign(request.method, request.path),
        };
        return new Connection({ endpoints: [managerApi] }).open({ ...request, headers });
      };
      return [{ id: "manager", open }];
    },
  });
}

/** Registers a machine, and starts its view and its agent. */
export async function startMachine(
  index: number,
  context: MachineContext,
): Promise<SimulatedMachine> {
  const { config, path, log } = context;
  const { signal } = new AbortController();
  const machineId = machineIdOf(index);
  const name = `simulated-${index}`;
  const connection = openExternalStore({ ...context, directory: { path } });
  const store = connection.keyValue;
  const feed = feedOf(store, machineId, context);
  const view = new ClusterView({
    store,
    keys,
    feed,
    constraints: CONSTRAINTS,
    resume: context.isWorker,
    onError: (error) => log.warn({ reason: messageOf(error) }, "cluster watch failed; retrying"),
  });
  const models = new UnitModels();
  const replica = { view, models, planner: new ClusterPlanner(view, models) };
  view.start();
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
  await presence.start(signal);
  await view.reaches(1, signal);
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
    view,
    feed,
    presence,
    units,
    async kill() {
      const unwatched = view[Symbol.asyncDispose]();
      await connection.close();
      const closed = closeAll([...units.closers], log);
      await Promise.allSettled([unwatched, closed, presence.leave(), named.deregister()]);
    },
  };
}
