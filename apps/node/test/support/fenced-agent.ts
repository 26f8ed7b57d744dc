// A real agent with a fenced unit. Only its supervisor is a stand-in, because the time is virtual.

import { Agent } from "../../src/agent/reconcile/agent.js";
import { ClusterPlanner } from "../../src/state/placement/cluster-planner.js";
import { encodeRecord } from "../../src/state/records.js";
import { UnitModels } from "../../src/state/units/unit-models.js";
import { ClusterView } from "../../src/state/view/cluster-view.js";
import { unitHash } from "../../src/state/writes/registry.js";
import {
  endWorld,
  keys,
  log,
  member,
  pass,
  settle,
  startMachine,
  startWorld,
} from "./lease-world.js";

const SERVICE = "[Service]\nExecStart=/bin/true\n";
export const UNITS = {
  "db.service": `${SERVICE}[X-Flotilla]\nWhenCutOff=stop\n`,
  "web.service": SERVICE,
};
/** A key of the lease besides the machine's record, as a unit's state is. */
export const CLAIM = "/claim";

function instantSupervisor() {
  const units = new Map();
  const setState = (active) => async (name) => {
    units.get(name).active = active;
    return "done";
  };
  return {
    list: () => [...units.values()],
    peek: (name) => units.get(name),
    content: (name) => units.get(name)?.content,
    load: async (name, content) => units.set(name, { name, content, active: "inactive" }),
    start: setState("active"),
    stop: setState("inactive"),
    stopsWith: () => [],
    onChange: () => () => undefined,
  };
}

/** Runs `test` on a new store, with a machine that runs {@link UNITS}. */
export async function withAgent(test) {
  await startWorld();
  const store = member.local;
  for (const [name, content] of Object.entries(UNITS)) {
    const put = (kind, record) => settle(store.put(keys[kind](name), encodeRecord(kind, record)));
    await put("schedule", { machine: "m", reason: "" });
    await put("desired", { state: "launched" });
    await put("unit", { content, hash: unitHash(content) });
  }
  const machine = await startMachine();
  const { presence } = machine;
  await settle(machine.store.put(CLAIM, "", { lease: presence.lease }));

  const view = new ClusterView({ store, keys });
  view.start();
  const [models, supervisor] = [new UnitModels(), instantSupervisor()];
  const agent = new Agent({
    view,
    presence,
    supervisor,
    launches: new Map(),
    models,
    planner: new ClusterPlanner(view, models),
    machineId: "m",
    hasClaimed: () => true,
    beforeStop: async () => undefined,
    gaveUp: () => false,
    onLoaded: () => undefined,
    ttlSeconds: 3,
    intervalMs: 3_600_000,
    log,
  });
  const isRunning = (name) => supervisor.peek(name)?.active === "active";
  try {
    await pass(1);
    return await test({ ...machine, agent, isRunning });
  } finally {
    await settle(agent[Symbol.asyncDispose]());
    await settle(view[Symbol.asyncDispose]());
    await endWorld();
  }
}
