import { afterEach, expect, it, vi } from "vitest";
import {
  keys,
  log,
  member,
  pass,
  settle,
  stored,
  useVirtualStore,
} from "../../../test/support/lease-world.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { FailureDetector } from "./failure-detector.js";

useVirtualStore();

/** It runs before the store stops. */
let stop: () => Promise<void>;
afterEach(() => stop());

const TTL_SECONDS = 48;
const put = (key, value, lease?) => settle(member.local.put(key, JSON.stringify(value), { lease }));

/** Starts a detector on `leader`. `changes` are those of each machine's record. */
async function startCluster(changes = {}, ids = ["leader", "a", "b", "suspect"]) {
  const silent = new Set<string>();
  const leases = new Map<string, bigint>();
  for (const id of ids) {
    const { id: lease } = await settle(member.local.leaseGrant(TTL_SECONDS));
    const names = { id, name: id, api: id, ip: "", version: "", directoryId: "", bootId: "" };
    const ttls = { ttlSeconds: TTL_SECONDS, minTtlSeconds: 3 };
    const rest = { metadata: {}, schedulable: true, capabilities: ["host-probes"] };
    await put(keys.machine(id), { ...names, ...ttls, ...rest, ...changes[id] }, lease);
    leases.set(id, lease);
  }
  const heartbeats = setInterval(() => {
    for (const [id, lease] of leases) if (!silent.has(id)) void member.local.leaseKeepAlive(lease);
  }, 1_500);

  // By prober, the result for a machine that sends no heartbeat.
  const results = { leader: "silent", a: "silent", b: "silent" };
  const firewalled = new Set<string>();
  async function probeFrom(prober: string, machine: string, timeoutMs: number) {
    const result = silent.has(machine) || firewalled.has(machine) ? results[prober] : "up";
    if (result === "silent") await new Promise((resolve) => setTimeout(resolve, timeoutMs));
    return result;
  }
  const probe = vi.fn((api, timeoutMs) => probeFrom("leader", api, timeoutMs));
  const probeThrough = vi.fn((witness, machine) => probeFrom(witness, machine, 1_500));

  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  const detector = new FailureDetector({
    store,
    keys,
    view,
    log,
    probe,
    probeThrough,
    models: new UnitModels(),
    machineId: "leader",
    leaseSilentMs: (lease) => member.leaseSilentMs(lease),
  });
  stop = async () => {
    clearInterval(heartbeats);
    await detector[Symbol.asyncDispose]();
    await pass(0.1);
    await settle(view[Symbol.asyncDispose]());
  };

  /** Stops the suspect's heartbeats, and tells whether it is marked as down within that time. */
  async function isFoundWithin(seconds: number): Promise<boolean> {
    await pass(2);
    silent.add("suspect");
    await pass(seconds);
    return (await stored(keys.machine("suspect"))) === null;
  }
  return { silent, leases, results, firewalled, probe, probeThrough, isFoundWithin };
}

it("deletes a dead machine's record and the states that need no fence, and leaves its lease", async () => {
  const { leases, isFoundWithin } = await startCluster();
  const lease = leases.get("suspect");
  const service = "[Service]\nExecStart=/bin/true\n";
  const standby = "[X-Flotilla]\nVolumePolicy=data standby=yes\n";
  const running = { launch: "h", jobs: { "migrate.service": { isRunning: true } } };
  const units = {
    web: [service],
    completed: [`${service}Type=oneshot\n`, { done: true }],
    fenced: [`${service}[X-Flotilla]\nWhenCutOff=stop\n`],
    standby: [`[Container]\nImage=db\nVolume=data:/data\n${standby}`],
    job: [`${service}Type=oneshot\n`],
    "never-restarted": [service, { run: { launch: "h", endsWithMachine: true } }],
    "with-job": [service, { run: running }],
    "earlier-file": [service, { hash: "earlier" }],
  };
  const up = { hash: "h", launched: true, load: "", active: "active", sub: "", mainPid: 1 };
  for (const [name, [content, more]] of Object.entries(units)) {
    await put(keys.unit(`${name}.service`), { content, hash: "h" });
    const state = { ...up, restarts: 0, changedAt: 0, ...more };
    await put(keys.state(`${name}.service`, "suspect"), state, lease);
  }
  await settle(member.local.put(keys.engine, "suspect", { lease }));

  expect(await isFoundWithin(4.5)).toBe(true);
  const deleted = [];
  for (const name of Object.keys(units)) {
    if ((await stored(keys.state(`${name}.service`, "suspect"))) === null) deleted.push(name);
  }
  expect(deleted).toEqual(["web", "completed"]);
  expect(await stored(keys.engine)).toBeNull();
  expect(await stored(keys.of("markedDown", "suspect"))).toMatchObject({ lease });
});

it("probes each machine once while all send heartbeats", async () => {
  const { probe, probeThrough } = await startCluster();
  await pass(60);
  expect(probe).toHaveBeenCalledTimes(3);
  expect(probeThrough).not.toHaveBeenCalled();
});

it("probes a stalled machine once, and finds it if it dies after its next heartbeat", async () => {
  const { silent, results, probe, probeThrough, isFoundWithin } = await startCluster();
  results.leader = "up";
  expect(await isFoundWithin(30)).toBe(false);
  expect(probe).toHaveBeenCalledTimes(3 + 1);
  expect(probeThrough).not.toHaveBeenCalled();

  silent.clear();
  results.leader = "silent";
  expect(await isFoundWithin(4.5)).toBe(true);
});

it.each([
  ["runs release 0.7.0", { suspect: { minTtlSeconds: undefined, capabilities: [], worker: true } }],
  ["has a fixed TTL", { suspect: { minTtlSeconds: TTL_SECONDS } }],
  ["is distant", { suspect: { distant: { labels: [] } } }],
  ["is being updated", { suspect: { handedOver: true } }],
  ["has a manager of release 0.7.0", { a: { capabilities: [] } }],
  ["has no witness", { a: { handedOver: true }, b: { distant: { labels: [] } } }],
])("leaves a machine to its lease if it %s", async (_, changes) => {
  const { isFoundWithin } = await startCluster(changes);
  expect(await isFoundWithin(30)).toBe(false);
});

it.each(["up", "unknown"])("leaves it to its lease if one witness says %s", async (result) => {
  const { results, isFoundWithin } = await startCluster();
  results.b = result;
  expect(await isFoundWithin(30)).toBe(false);
});

it("leaves it to its lease if it has never answered", async () => {
  const { firewalled, isFoundWithin } = await startCluster();
  firewalled.add("suspect");
  expect(await isFoundWithin(30)).toBe(false);
});

it("leaves it to its lease if another machine misses its next heartbeat too", async () => {
  const { silent, isFoundWithin } = await startCluster();
  await isFoundWithin(1.5);
  silent.add("a");
  expect(await isFoundWithin(30)).toBe(false);
  expect(await stored(keys.machine("a"))).not.toBeNull();
});

it("keeps a machine whose heartbeat arrives during the probes", async () => {
  const { probeThrough, leases, isFoundWithin } = await startCluster();
  probeThrough.mockImplementation(async () => {
    await member.local.leaseKeepAlive(leases.get("suspect"));
    return "silent";
  });
  expect(await isFoundWithin(20)).toBe(false);
  expect(probeThrough).toHaveBeenCalled();
});

it("waits for the configured TTL", async () => {
  const { isFoundWithin } = await startCluster({ suspect: { minTtlSeconds: 20 } });
  expect(await isFoundWithin(19)).toBe(false);
  expect(await isFoundWithin(1)).toBe(true);
});
