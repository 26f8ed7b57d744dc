import { expect, it } from "vitest";
import { chooseBackend, type Leases, planLeases } from "./plan-leases.js";

const peer = (changes = {}) => ({
  endpoint: "192.0.2.1",
  addresses: [],
  controlPorts: [],
  routes: [],
  ...changes,
});
const demand = (peers: object, services: string[] = [], isInUse = true) => ({
  peers: new Map(Object.entries(peers)),
  services: new Set(services),
  isInUse,
});
const NONE: Leases = { settings: undefined, subnets: new Map(), services: new Map() };
const first = planLeases(NONE, demand({ a: peer(), b: peer() }, ["n/db", "n/web"]));

it("keeps what is still needed, and does not reuse a subnet in the step that releases it", () => {
  const next = planLeases(first, demand({ c: peer(), b: peer() }, ["n/cache", "n/web"]));
  expect(Object.fromEntries(next.subnets)).toEqual({ b: "10.210.1.0/24", c: "10.210.2.0/24" });
  expect([...next.services.keys()]).toEqual(["n/cache", "n/web"]);
  expect(next.services.get("n/web")).toBe(first.services.get("n/web"));
  const again = planLeases(next, demand({ b: peer() }, ["n/db"]));
  expect(again.services.get("n/db")).toBe(first.services.get("n/db"));
});

it.each([
  [{ routes: ["10.210.4.0/22"] }, "10.173.0.0/16"],
  [{ requiredRange: "10.99.0.0/16" }, "10.99.0.0/16"],
  [{ requiredRange: "10.99.0.1/16" }, "10.210.0.0/16"],
])(
  "changes the range for a machine with %j only while no container is connected",
  (changes, range) => {
    const peers = { a: peer(), b: peer(changes) };
    expect(planLeases(first, demand(peers, ["n/db", "n/web"]))).toEqual(first);
    const next = planLeases(first, demand(peers, ["n/db"], false));
    expect(next.settings?.range).toBe(range);
    const addresses = [...next.subnets.values(), ...next.services.values()];
    expect(addresses.map((address) => address.startsWith(range.slice(0, 6)))).toEqual([
      true,
      true,
      true,
    ]);
  },
);

it("leaves new machines without a subnet once the range is full", () => {
  const names = Array.from({ length: 17 }, (_, i) => `m${i}`);
  const peers = Object.fromEntries(
    names.map((name) => [name, peer({ requiredRange: "10.9.0.0/20" })]),
  );
  expect([...planLeases(NONE, demand(peers)).subnets.keys()]).toEqual(names.slice(0, 15));
});

const kernel = { wireguardKey: "key" };
it.each([
  [[kernel, kernel], "wireguard"],
  [[kernel, {}], "vxlan"],
  [[kernel, { ...kernel, wireguardUserspace: true }], "vxlan"],
  [[kernel, { ...kernel, requiredBackend: "vxlan" }], "vxlan"],
  [[{ requiredBackend: "vxlan" }, { ...kernel, requiredBackend: "wireguard" }], "wireguard"],
])("machines with %j agree on %s", (peers, backend) => {
  expect(chooseBackend(peers.map(peer))).toBe(backend);
});
