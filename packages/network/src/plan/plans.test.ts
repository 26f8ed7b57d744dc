import { describe, expect, it } from "vitest";
import type { HostState } from "../state.js";
import { planFirewall, planTable } from "./firewall.js";
import { planStaleFlows } from "./flows.js";
import { findClash, type Observed, planLinks, planWireguard } from "./links.js";
import { planUpdate } from "./table.js";

const state: HostState = {
  range: "10.210.0.0/16",
  subnet: "10.210.0.0/24",
  endpoint: "192.0.2.1",
  backend: "vxlan",
  peers: [{ subnet: "10.210.1.0/24", endpoint: "192.0.2.2" }],
  containers: [
    { address: "10.210.0.2", networks: ["a"] },
    { address: "10.210.1.2", networks: ["a"] },
  ],
  services: [{ address: "10.210.240.1", backends: ["10.210.0.2", "10.210.1.2"] }],
  protectedPorts: [2379],
  protectedEndpoints: [],
};
const link = (name: string, ...addresses: string[]) => ({ name, mtu: 9000, addresses });
const route = (destination: string, name: string, isOwn = false) => ({
  destination,
  link: name,
  isOwn,
});
const bare: Observed = { links: [link("eth0", "192.0.2.1")], routes: [], namespaces: [] };

describe("a state", () => {
  const ports = { host: 80, container: 80, count: 1, protocol: "tcp" };
  const publishing = (changes: object) => ({
    containers: [{ address: "10.210.0.2", networks: [], ports: [{ ...ports, ...changes }] }],
  });

  it.each([
    { range: "10.210.0.0/33" },
    { serviceRange: "10.210.240.0/20; flush ruleset" },
    { subnet: "10.211.0.0/24" },
    { subnet: "10.210.0.0/23" },
    { endpoint: "192.0.2.1\nEND" },
    { peers: [{ subnet: "10.210.1.0/24", endpoint: "192.0.2.2", wireguardKey: "a\n[Peer]" }] },
    { containers: [{ address: "10.210.0.2 }", networks: [] }] },
    { services: [{ address: "10.210.240.1", backends: ["db"] }] },
    { protectedPorts: [0] },
    { backend: "WireGuard" },
    { containers: [{ address: "10.210.1.2", networks: "shop" }] },
    publishing({ host: 65_535, count: 2 }),
    publishing({ protocol: "sctp" }),
    publishing({ ip: "::1" }),
  ])("with %j reaches no command", (changes) => {
    const bad = { ...state, ...changes } as HostState;
    const refusal = expect.objectContaining({ code: "invalid-argument" });
    expect(() => planFirewall(bad)).toThrow(refusal);
    expect(() => planLinks(bad, bare)).toThrow(refusal);
    expect(() => planWireguard(bad, "")).toThrow(refusal);
    expect(() => planStaleFlows(bad, state)).toThrow(refusal);
  });

  it("keeps the names of its networks out of the rules", () => {
    const containers = state.containers.map((each) => ({ ...each, networks: ['" }\n'] }));
    const rulesOf = (each: HostState) => planFirewall(each).replaceAll(/net_\w+/g, "NETWORK");
    expect(rulesOf({ ...state, containers })).toBe(rulesOf(state));
  });
});

it("removes stale links and routes of its own, and no others", () => {
  const observed = {
    ...bare,
    links: [
      ...bare.links,
      ...["docker0", "flotillav2", "flotillav9", "flotilla-wg"].map((name) => link(name)),
    ],
    routes: [route("10.210.5.0/24", "flotilla-vx", true), route("172.17.0.0/16", "docker0")],
  };
  const lines = planLinks(state, observed);
  expect(lines.filter((line) => /delete|flush/.test(line))).toEqual([
    "route flush 10.210.5.0/24 proto 210 type unicast",
    "link delete flotillav9",
    "link delete flotilla-wg",
  ]);
  expect(lines).toContain("link set flotilla-vx mtu 8920 up");
  expect(planLinks({ ...state, peers: [] }, bare).join()).not.toContain("flotilla-vx");
});

it("keeps a subnet reserved after its last container, and releases one that is gone", () => {
  const routes = [
    route("172.18.0.0/16", "flotilla0", true),
    route("172.18.0.0/16", undefined, true),
    route("172.19.0.0/16", undefined, true),
  ];
  const lines = planLinks({ ...state, reservedSubnets: ["172.18.0.0/16"] }, { ...bare, routes });
  expect(lines.filter((line) => line.includes(" 172."))).toEqual([
    "route replace unreachable 172.18.0.0/16 proto 210 scope link metric 65535",
    "route flush 172.18.0.0/16 proto 210 type unicast",
    "route flush 172.19.0.0/16 proto 210 type unreachable",
  ]);
});

it.each([
  [{ routes: [route("10.0.0.0/8", "tun0")] }, "10.0.0.0/8 on tun0"],
  [{ links: [link("eth1", "10.210.9.9")] }, "10.210.9.9/32 on eth1"],
  [{ routes: [route("0.0.0.0/0", "eth0"), route("0.0.0.0/1", "tun0")] }, undefined],
  [
    { routes: [route("10.210.0.2/32", "flotillav2")], links: [link("flotilla0", "10.210.0.1")] },
    undefined,
  ],
])("finds the clash of a host with %j", (changes, expected) => {
  const clash = findClash(state.range, { ...bare, ...changes });
  expect(clash?.message.split("overlaps ")[1]).toBe(expected);
});

it("ends the TCP connections of a withdrawn backend only if its machine is unreachable", () => {
  const services = [{ address: "10.210.240.1", backends: ["10.210.0.2"] }];
  const filter = "--orig-dst 10.210.240.1 --reply-src 10.210.1.2";
  expect(planStaleFlows(state, state)).toEqual([]);
  expect(planStaleFlows(state, { ...state, services })).toEqual([`-p udp ${filter}`]);
  const containers = [state.containers[0], { ...state.containers[1], unreachable: true }];
  expect(planStaleFlows(state, { ...state, services, containers })).toEqual([filter]);
});

describe("a firewall update", () => {
  const port = (host: number) => [{ host, container: 80, count: 1, protocol: "tcp" }];
  /** Each service has its own network, a remote instance and, up to 200, a local one with a port. */
  function cluster(count: number): HostState {
    const services = Array.from({ length: count }, (_, i) => {
      const [high, low] = [Math.floor(i / 200), 10 + (i % 200)];
      const local = high === 0 ? [`10.210.0.${low}`] : [];
      return {
        address: `10.210.${241 + high}.${low}`,
        backends: [...local, `10.210.${high + 2}.${low}`],
      };
    });
    const containers = services.flatMap(({ backends }, i) =>
      backends.map((address) => ({ address, networks: ["a", `n${i}`], ports: port(2000 + i) })),
    );
    return {
      ...state,
      containers: [...state.containers, ...containers],
      services: [...state.services, ...services],
    };
  }
  const update = (before: HostState, after: HostState) =>
    planUpdate(planTable(before), planTable(after)).commands;
  const withBackend = (before: HostState, address: string): HostState => ({
    ...before,
    containers: [{ address, networks: ["a", "new"], ports: port(80) }, ...before.containers],
    services: before.services.map((service, i) =>
      i === 0 ? { ...service, backends: [address, ...service.backends] } : service,
    ),
  });

  it.each(["10.210.0.3", "10.210.1.3"])(
    "for %s is the same with 1 and 2,000 other services",
    (address) => {
      const [few, many] = [1, 2000].map((count) => {
        const [before, after] = [cluster(count), withBackend(cluster(count), address)];
        return { start: update(before, after), stop: update(after, before) };
      });
      expect(many).toEqual(few);
      expect(few.start.join()).toContain(
        `2 : ${address === "10.210.0.3" ? "10.210.1.2" : address}`,
      );
    },
  );

  it("is empty if only the order differs", () => {
    const before = cluster(3);
    const services = before.services.map((each) => ({
      ...each,
      backends: each.backends.toReversed(),
    }));
    const after = { ...before, services, containers: before.containers.toReversed() };
    expect(update(before, after)).toEqual([]);
  });

  it("leaves the path of a new connection as long as it was", () => {
    const longest = (count: number) =>
      Math.max(...[...planTable(cluster(count)).values()].map(({ rules = [] }) => rules.length));
    expect(longest(2000)).toBe(longest(1));
  });
});
