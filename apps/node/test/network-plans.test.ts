// A machine plans its host's state and its name table from the same records, one network at a time.
import { expect, it, vi } from "vitest";
import { Names } from "../src/features/names/names.js";
import { type NameTable, nameTable } from "../src/features/names/table.js";
import { changesOf, withChanges } from "../src/features/names/table-changes.js";
import { ChangeBatches } from "../src/features/network/change-batches.js";
import { hostStateOf } from "../src/features/network/host-state.js";
import { PLAN_AGAIN, PlanCache } from "../src/features/network/plan-cache.js";
import { TRIAL } from "../src/state/membership/trial.js";
import { feedWorld, liveWorkers, unitRecords } from "./support/feed-world.js";
import { randomOf } from "./support/random.js";

const MACHINES = ["a", "b", "c"];
const NETWORKS = ["shop_default", "blog_default", "proxy"];
const ALIASES = ["web", "db", "sql"];
const UNITS = ["shop-web@1", "shop-web@2", "shop-db@1", "blog-web@1", "app"].map(
  (stem) => `${stem}.service`,
);
const PEER = { endpoint: "192.0.2.1", addresses: [], controlPorts: [2379], routes: [] };
const KINDS = [
  "networkSettings",
  "subnet",
  "networkPeer",
  "member",
  "trial",
  "underlayLink",
  "attachment",
  "serviceAddress",
  "keptIdentity",
];

function attachment(address: string, ...networks: string[]) {
  const joined = networks.map((name) => ({ name, aliases: ["web"], internal: false }));
  return { address, networks: joined, names: [], links: [], ports: [], healthy: true };
}

/** The inputs of machine `a`. */
function machine() {
  const records = Object.fromEntries(KINDS.map((kind) => [kind, new Map()]));
  const view = { records, machines: new Map() };
  const put = (kind: string, name: string, value: object) => records[kind].set(name, { value });
  put("networkSettings", "cluster", { range: "10.210.0.0/16", backend: "vxlan" });
  for (const [index, id] of MACHINES.entries()) {
    put("subnet", id, { subnet: `10.210.${index}.0/24` });
    put("networkPeer", id, PEER);
    view.machines.set(id, { value: { api: "" } });
  }
  return { view, put, local: new Map(), unreachable: new Set() };
}

function planHost({ view, local, unreachable }, planPart) {
  const own = { machineId: "a", peer: PEER, storeEndpoints: [], unreachable };
  return hostStateOf(view, { ...own, attachments: [...local.values()] }, planPart);
}

function planTable({ view, local }, planPart) {
  const source = { view, machineId: "a", dnsOf: () => ({ resolvers: [] }) };
  return nameTable({ ...source, local: [...local.values()] }, planPart);
}

/** Returns a function that plans with a cache, and returns the keys of the parts that were not reused. */
function countingParts(planWhole, inputs) {
  const cache = new PlanCache();
  return () => {
    const planned = [];
    const counting = (planPart) => (key, plan, facts) => {
      const counted = (given) => {
        planned.push(key);
        return plan(given);
      };
      return planPart(key, counted, facts);
    };
    cache.pass((planPart) => planWhole(inputs, counting(planPart)));
    return planned;
  };
}

/** Machine `a` has a container on `shop` and `blog`. Machine `b` has one on each of these and on `wiki`. */
function threeNetworks() {
  const inputs = machine();
  const own = { ...attachment("10.210.0.2", "shop", "blog"), unit: "own.service", machine: "a" };
  inputs.local.set(own.unit, own);
  for (const [index, name] of ["shop", "blog", "wiki"].entries()) {
    inputs.put("attachment", `${name}.service/b`, attachment(`10.210.1.${index + 2}`, name));
    inputs.put("serviceAddress", `${name}/web`, { address: `10.210.240.${index + 1}` });
  }
  return inputs;
}

it("plans only the network that has changed", () => {
  const inputs = threeNetworks();
  const [host, names] = [planHost, planTable].map((plan) => countingParts(plan, inputs));
  const planned = () => ({ host: host(), names: names() });
  expect(planned()).toEqual({
    host: ["network shop", "network blog", "network wiki", "listeners"],
    names: ["network shop", "network blog"],
  });
  expect(planned()).toEqual({ host: [], names: [] });

  inputs.put("attachment", "new.service/c", attachment("10.210.2.2", "blog"));
  expect(planned()).toEqual({ host: ["network blog"], names: ["network blog"] });
  inputs.unreachable.add("c");
  expect(planned()).toEqual({ host: ["network blog"], names: [] });
  inputs.put("serviceAddress", "shop/db", { address: "10.210.240.9" });
  expect(planned()).toEqual({ host: ["network shop"], names: ["network shop"] });

  // A manager's host reaches every service, but its containers see only their own networks.
  inputs.view.records.attachment.delete("wiki.service/b");
  expect(planned()).toEqual({ host: ["network wiki"], names: [] });
});

it("sends the name server only the network that has changed", () => {
  const inputs = threeNetworks();
  const cache = new PlanCache();
  const before = cache.pass((planPart) => planTable(inputs, planPart));
  inputs.put("attachment", "new.service/c", attachment("10.210.2.2", "blog"));
  const after = cache.pass((planPart) => planTable(inputs, planPart));

  const changes = changesOf(before, after);
  expect(changes.networks).toEqual(["shop", expect.objectContaining({ name: "blog" })]);
  expect(() => withChanges(undefined, changes)).toThrow("network shop");
});

it("begins no pass on a worker that has no container on the changed network", async () => {
  const { write, addManager, addWorker } = await feedWorld();
  const on = (network: string) => `[Container]\nImage=app\nNetwork=${network}\n`;
  await write({
    ...liveWorkers(MACHINES),
    ...unitRecords("a.service", on("shop"), "a"),
    ...unitRecords("b.service", on("blog"), "b"),
  });
  await addManager();
  const workers = [];
  for (const id of ["a", "b"]) {
    const { view } = await addWorker(id);
    const pass = vi.fn(async () => {});
    const batches = new ChangeBatches(view, pass);
    batches.viewChanged();
    pass.mockClear();
    view.onChange(() => batches.viewChanged());
    workers.push({ view, pass });
  }

  const revision = await write({
    ...unitRecords("c.service", on("blog"), "c"),
    "attachments/c.service/c": attachment("10.210.2.2", "blog"),
    "service-addresses/blog/web": { address: "10.210.240.1" },
  });
  for (const { view } of workers) await view.reaches(revision);
  expect(workers.map(({ pass }) => pass.mock.calls.length)).toEqual([0, 1]);
});

/** Returns the changes that can happen to a machine's inputs, each with random values. */
function randomChanges({ view, put, local, unreachable }, random: () => number) {
  const below = (count: number) => Math.floor(random() * count);
  const pick = (list) => list[below(list.length)];
  const some = (list) => list.filter(() => random() < 0.5);
  const isRare = () => random() < 0.2;
  const removeOne = (map) => map.delete(pick([...map.keys()]));

  const ownPlace = (name: string) => {
    const prefix = `172.18.${NETWORKS.indexOf(name)}`;
    return {
      address: `${prefix}.${2 + below(4)}`,
      subnet: `${prefix}.0/24`,
      gateway: `${prefix}.1`,
    };
  };
  const container = (id: string) => ({
    ...attachment(`10.210.${MACHINES.indexOf(id)}.${1 + below(12)}`),
    networks: some(NETWORKS).map((name) => ({
      name,
      aliases: some(ALIASES),
      internal: isRare(),
      ...(isRare() && { own: ownPlace(name) }),
    })),
    names: some(["host"]),
    healthy: !isRare(),
    ...(isRare() && { isolatedOn: [pick(NETWORKS)] }),
  });

  return [
    (id = pick(MACHINES)) => put("attachment", `${pick(UNITS)}/${id}`, container(id)),
    (id = pick(MACHINES)) => put("attachment", `${pick(UNITS)}/${id}`, container(id)),
    () => removeOne(view.records.attachment),
    (unit = pick(UNITS)) => local.set(unit, { ...container("a"), unit, machine: "a" }),
    () => removeOne(local),
    () => {
      const name = isRare() ? `unit:${pick(UNITS)}` : pick(ALIASES);
      const address = `10.210.${pick([240, 240, 240, 230])}.${1 + below(200)}`;
      const record = { address, names: some(["planned"]), containers: some(["stopped", "host"]) };
      put("serviceAddress", `${pick(NETWORKS)}/${name}`, record);
    },
    () => isRare() && removeOne(view.records.serviceAddress),
    () => put("keptIdentity", pick(UNITS), { name: pick(["Old_1", "Old_2"]) }),
    () => removeOne(view.records.keptIdentity),
    (id = pick(MACHINES)) => unreachable.delete(id) || unreachable.add(id),
    (id = pick(MACHINES)) =>
      isRare() ? view.machines.delete(id) : view.machines.set(id, { value: { api: "" } }),
    () => put("networkPeer", pick(MACHINES), { ...PEER, controlPorts: [1 + below(3)] }),
    () => put("member", pick(MACHINES), { ip: "192.0.2.9", api: "https://m:1", distant: isRare() }),
    () => (isRare() ? put("trial", TRIAL, {}) : view.records.trial.clear()),
    () => {
      const serviceRange = isRare() ? "10.210.224.0/19" : "10.210.240.0/20";
      const widened = { range: "10.210.0.0/16", serviceRange };
      put("networkSettings", "cluster", { widened, backend: "vxlan" });
    },
  ];
}

const ASKED = [...ALIASES, "tasks.web", "web.proxy", "host", "planned", "stopped", "old_1", "app"];

function answersOf(table) {
  const names = new Names(table);
  return table.clients.flatMap((client) =>
    ASKED.map((name) => [names.addresses(client, name), names.isStopped(client, name, [])]),
  );
}

it.each([1, 2, 3, 4])("reaches the whole plan after each random change, seed %i", (seed) => {
  const random = randomOf(seed);
  const inputs = machine();
  const changes = randomChanges(inputs, random);
  const [hostCache, nameCache] = [new PlanCache(), new PlanCache()];
  let sent: NameTable | undefined;
  let served: NameTable | undefined;

  for (let step = 0; step < 120; step++) {
    changes[Math.floor(random() * changes.length)]();
    // Nothing can be cached for a copy.
    const { view, local, unreachable } = inputs;
    const copy = structuredClone({ view, local, unreachable });

    const state = hostCache.pass((planPart) => planHost(inputs, planPart));
    expect(state, `step ${step}`).toEqual(planHost(copy, PLAN_AGAIN));

    const table = nameCache.pass((planPart) => planTable(inputs, planPart));
    served = withChanges(served, JSON.parse(JSON.stringify(changesOf(sent, table))));
    sent = table;
    const whole = planTable(copy, PLAN_AGAIN);
    expect(served, `step ${step}`).toEqual(whole);
    expect(answersOf(served), `step ${step}`).toEqual(answersOf(whole));
  }
});
