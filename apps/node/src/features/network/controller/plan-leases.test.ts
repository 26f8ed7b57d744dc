import { contains, overlaps } from "@flotilla/network/internal";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { NETWORK_KINDS } from "../records.js";
import { networkSettings, settingsRecord } from "../settings.js";
import { type Leases, planLeases } from "./plan-leases.js";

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
  tunnel: { backend: "vxlan" },
});
const NONE: Leases = { settings: undefined, subnets: new Map(), services: new Map() };
const first = planLeases(NONE, demand({ a: peer(), b: peer() }, ["n/db", "n/web"]));

it("keeps what is still needed, and does not reuse a subnet in the step that releases it", () => {
  const next = planLeases(first, demand({ c: peer(), b: peer() }, ["n/cache", "n/web"]));
  expect(Object.fromEntries(next.subnets)).toEqual({ b: "172.25.1.0/24", c: "172.25.2.0/24" });
  expect([...next.services.keys()]).toEqual(["n/cache", "n/web"]);
  expect(next.services.get("n/web")).toBe(first.services.get("n/web"));
  const again = planLeases(next, demand({ b: peer() }, ["n/db"]));
  expect(again.services.get("n/db")).toBe(first.services.get("n/db"));
});

it("chooses a range beside the routes of other tables, but does not leave one for them", () => {
  const peers = { a: peer({ policyRoutes: ["172.25.8.0/24"] }), b: peer() };
  const idle = { ...demand(peers, ["n/db", "n/web"]), isInUse: false };
  expect(planLeases(NONE, idle).settings.range).toBe("172.24.0.0/16");
  expect(planLeases(first, idle)).toEqual(first);
});

it("keeps a stored range that it would not choose", () => {
  const earlier = { ...NONE, settings: { range: "172.27.0.0/16", backend: "vxlan" } };
  const idle = { ...demand({ a: peer() }, []), isInUse: false };
  expect(planLeases(earlier, idle).settings.range).toBe("172.27.0.0/16");
});

it.each([
  [{ routes: ["172.25.4.0/22"] }, "172.24.0.0/16"],
  [{ requiredRange: "10.99.0.0/16" }, "10.99.0.0/16"],
  [{ requiredRange: "10.99.0.1/16" }, "172.25.0.0/16"],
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

it.each([true, false])("keeps the range of an existing cluster (in use: %s)", (isInUse) => {
  const existing = { ...NONE, settings: { range: "10.210.0.0/16", backend: "vxlan" } };
  const next = planLeases(existing, demand({ a: peer() }, [], isInUse));
  expect(next.settings).toEqual(existing.settings);
});

it("leaves new machines without a subnet once the range is full", () => {
  const names = Array.from({ length: 17 }, (_, i) => `m${i}`);
  const peers = Object.fromEntries(
    names.map((name) => [name, peer({ requiredRange: "10.9.0.0/20" })]),
  );
  expect([...planLeases(NONE, demand(peers)).subnets.keys()]).toEqual(names.slice(0, 15));
});

it("replaces the recorded choice of the tunnel", () => {
  const under = (leases, tunnel) => planLeases(leases, { ...demand({ a: peer() }), tunnel });
  const chosen = under(first, { backend: "vxlan", vxlanChosenBy: "a" });
  expect(settingsRecord(chosen.settings)).toEqual({ ...first.settings, vxlanChosenBy: "a" });
  expect(under(chosen, { backend: "vxlan" }).settings).toEqual(first.settings);
});

describe("a range in use", () => {
  const fleet = (count: number, changes = {}) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`m${i}`, peer(changes)]));
  /** Each step goes through the stored record, as the controller's does. */
  function settle(leases: Leases, peers: object, services = ["n/db"]): Leases {
    for (let step = 0; step < 4; step++) {
      const next = planLeases(leases, demand(peers, services));
      const value = v.parse(NETWORK_KINDS.networkSettings.schema, settingsRecord(next.settings));
      const records = { networkSettings: new Map([["cluster", { value }]]) };
      leases = { ...next, settings: networkSettings({ records }) };
    }
    return leases;
  }
  const full = settle(NONE, fleet(240));

  it("is a /16, stored in the plain form, until it is full", () => {
    expect(settingsRecord(full.settings)).toEqual({ range: "172.25.0.0/16", backend: "vxlan" });
    expect(full.subnets.size).toBe(240);
  });

  it("grows to 1,000 machines and keeps every subnet and service address", () => {
    const grown = settle(full, fleet(1000), ["n/db", "n/new"]);
    expect(settingsRecord(grown.settings)).toEqual({
      widened: { range: "172.24.0.0/14", serviceRange: "172.25.240.0/20" },
      backend: "vxlan",
    });
    const subnets = [...new Set(grown.subnets.values())];
    expect(subnets).toHaveLength(1000);
    expect(subnets.slice(0, 240)).toEqual([...full.subnets.values()]);
    expect(subnets.filter((subnet) => overlaps(subnet, "172.25.240.0/20"))).toEqual([]);
    expect(grown.services.get("n/db")).toBe(full.services.get("n/db"));
    expect(contains("172.25.240.0/20", grown.services.get("n/new"))).toBe(true);
    expect(settle(grown, fleet(3)).settings).toEqual(grown.settings);
  });

  it("grows to 1,000 machines beside Docker, a cloud's network and the usual subnets", () => {
    const routes = [16, 17, 18, 19, 20, 21, 22, 28, 30, 31].map((octet) => `172.${octet}.0.0/16`);
    expect(settle(full, fleet(1000, { routes })).subnets.size).toBe(1000);
  });

  it.each([
    ["a route into the added half", { routes: ["172.24.55.0/24"] }],
    ["a machine that requires it", { requiredRange: "172.25.0.0/16" }],
    [
      "a wider range that a host uses",
      { requiredRange: "172.16.0.0/12", routes: ["172.17.0.0/16"] },
    ],
    ["a wider range elsewhere", { requiredRange: "10.96.0.0/12" }],
  ])("does not grow with %s", (_, changes) => {
    expect(settle(full, { ...fleet(240), late: peer(changes) })).toEqual(full);
  });

  it("widens to a required range that contains it", () => {
    const grown = settle(full, fleet(240, { requiredRange: "172.16.0.0/12" }));
    expect(grown).toEqual({
      ...full,
      settings: expect.objectContaining({ range: "172.16.0.0/12" }),
    });
  });

  it("takes the usual form again when it is renumbered", () => {
    const grown = settle(full, fleet(241));
    const next = planLeases(grown, demand(fleet(2, { requiredRange: "10.99.0.0/16" }), [], false));
    expect(next.settings).toEqual({ range: "10.99.0.0/16", backend: "vxlan" });
  });
});
