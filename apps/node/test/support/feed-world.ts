import { Connection } from "@flotilla/client/internal";
import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { onTestFinished } from "vitest";
import { FeedClient } from "../../src/api/feed/feed-client.js";
import { FeedServer } from "../../src/api/feed/feed-server.js";
import { Router } from "../../src/api/router.js";
import { CONSTRAINTS, FEATURE_KINDS, FOLLOWER_RULES } from "../../src/daemon/features.js";
import { registryKeys } from "../../src/state/keys.js";
import { UnitModels } from "../../src/state/units/unit-models.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";
import { deleteOp, putOp, unitHash } from "../../src/state/writes/registry.js";
import { serve } from "./serve.js";

export const keys = registryKeys("/flotilla/", FEATURE_KINDS);
const log = pino({ level: "silent" });

/** Records by their key below the prefix. Null deletes one. */
export type Writes = Record<string, object | string | null>;

/** Returns the records of a launched unit, which is placed if `machine` is given. */
export function unitRecords(name: string, content: string, machine?: string): Writes {
  return {
    [`units/${name}`]: { content, hash: unitHash(content) },
    [`desired/${name}`]: { state: "launched" },
    ...(machine && { [`schedule/${name}`]: { machine, reason: "" } }),
  };
}

/** Returns the state of a unit that is active on a machine. */
export function activeOn(name: string, machine: string): Writes {
  const state = { load: "loaded", active: "active", sub: "running", mainPid: 1, restarts: 0 };
  return { [`states/${name}/${machine}`]: { hash: "", launched: true, changedAt: 0, ...state } };
}

/** Returns the records of live workers that can run containers. */
export function liveWorkers(ids: readonly string[], more = {}): Writes {
  const facts = {
    ip: "127.0.0.1",
    metadata: {},
    api: "",
    version: "",
    directoryId: "",
    bootId: "",
  };
  const role = { worker: true, schedulable: true, capabilities: ["containers", "images"], ...more };
  return Object.fromEntries(
    ids.map((id) => [`machines/${id}`, { id, name: id, ...facts, ...role }]),
  );
}

/** A real store, to which managers and workers are added. They talk over HTTP. */
export async function feedWorld() {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const managers: { id: string; url: string }[] = [];

  async function startView(options = {}) {
    const view = new ClusterView({ store, keys, constraints: CONSTRAINTS, ...options });
    view.start();
    onTestFinished(() => view[Symbol.asyncDispose]());
    await view.reaches(1);
    return view;
  }

  async function write(writes: Writes): Promise<number> {
    const ops = Object.entries(writes).map(([key, value]) => {
      if (value === null) return deleteOp(keys.prefix + key);
      return putOp(keys.prefix + key, typeof value === "string" ? value : JSON.stringify(value));
    });
    let revision = 0;
    for (let i = 0; i < ops.length; i += 100) {
      ({ revision } = await store.txn({ compare: [], success: ops.slice(i, i + 100) }));
    }
    return revision;
  }

  /** A manager with `isOld` has no such route until `upgrade`. */
  async function addManager({ isOld = false, viewOptions = {}, apiOptions = {} } = {}) {
    const view = await startView(viewOptions);
    const router = new Router();
    const state = { hasStore: true };
    const source = { view, keys, models: new UnitModels(), rules: FOLLOWER_RULES, log };
    const server = new FeedServer({ ...source, hasStore: () => state.hasStore });
    const upgrade = () => server.addRoute(router);
    if (!isOld) upgrade();
    const api = await serve(router, apiOptions);
    const id = `manager${managers.length}`;
    managers.push({ id, url: api.url });
    return { id, view, api, state, upgrade };
  }

  async function addWorker(machineId: string, { ttlMs = 60_000, kinds = keys, opening = {} } = {}) {
    const feed = new FeedClient({
      keys: kinds,
      machineId,
      ttlMs: () => ttlMs,
      log,
      probeStore: () => store.get(keys.cluster),
      managers: async () =>
        managers.map(({ id, url }) => ({
          id,
          open: (request) =>
            new Connection({ endpoints: [url] }).open({
              ...request,
              body: { ...request.body, ...opening },
            }),
        })),
    });
    return { feed, view: await startView({ feed, keys: kinds }) };
  }

  return { store, managers, write, addManager, addWorker };
}
