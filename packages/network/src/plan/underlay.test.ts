import { describe, expect, it } from "vitest";
import { checkUnderlay, planUnderlayPeers, planUnderlayRoutes } from "./underlay.js";
import {
  allocateUnderlayAddress,
  chooseRelays,
  planUnderlay,
  type UnderlayMachine,
  type UnderlayRole,
} from "./underlay-topology.js";

const machine = (
  id: string,
  role: UnderlayRole,
  n: number,
  endpoint?: string,
): UnderlayMachine => ({
  id,
  name: id,
  role,
  address: role === "manager" || role === "worker" ? `192.0.2.${n}` : `10.213.77.${n}`,
  publicKey: `${id.padEnd(43, "A")}=`,
  subnet: `172.25.${n}.0/24`,
  endpoint,
});

const MACHINES = {
  manager: machine("manager", "manager", 1),
  worker: machine("worker", "worker", 2),
  rented: machine("rented", "exposed", 3, "203.0.113.3"),
  second: machine("second", "exposed", 4, "2001:db8::4"),
  attic: machine("attic", "behind-nat", 5, "192.168.1.5"),
  cellar: machine("cellar", "behind-nat", 6, "192.168.1.6"),
  cabin: machine("cabin", "behind-nat", 7, "10.0.0.7"),
};
type Name = keyof typeof MACHINES;

const stateOf = (own: Name, ...others: Name[]) =>
  planUnderlay(
    MACHINES[own],
    others.map((name) => MACHINES[name]),
  );

/** Describes each peer as `ID ENDPOINT SUBNET RELAYS`. */
const peersOf = (own: Name, ...others: Name[]) =>
  stateOf(own, ...others).peers.map(
    ({ id, endpoint = "-", subnet = "-", relays }) =>
      `${id} ${endpoint} ${subnet} ${relays.join() || "-"}`,
  );

describe("the peers", () => {
  it("of a home are only the distant machines, which it calls", () => {
    expect(peersOf("manager", "worker", "rented")).toEqual(["rented 203.0.113.3 172.25.3.0/24 -"]);
  });

  it("of a rented server call it, except for another rented one", () => {
    expect(peersOf("rented", "manager", "second", "attic")).toEqual([
      "manager - 172.25.1.0/24 -",
      "second 2001:db8::4 172.25.4.0/24 -",
      "attic - 172.25.5.0/24 -",
    ]);
  });

  it("behind NAT are called only in a similar network, and keep their containers from a relay", () => {
    expect(peersOf("attic", "cabin", "cellar", "worker", "manager")).toEqual([
      "cabin - - manager",
      "cellar 192.168.1.6 - manager",
      "worker 192.0.2.2 172.25.2.0/24 -",
      "manager 192.0.2.1 172.25.1.0/24 -",
    ]);
  });

  it("prefer a manager as a relay to a rented server", () => {
    expect(peersOf("attic", "rented", "cabin", "manager")).toEqual([
      "rented 203.0.113.3 172.25.3.0/24 -",
      "cabin - - manager,rented",
      "manager 192.0.2.1 - rented",
    ]);
  });

  it("are called at the endpoint that the invitation names", () => {
    const own = { ...MACHINES.attic, clusterEndpoints: { manager: "198.51.100.1" } };
    expect(planUnderlay(own, [MACHINES.manager]).peers[0]?.endpoint).toBe("198.51.100.1");
  });

  it("agree on their path, and on relays that forward, in every cluster", () => {
    const names = Object.keys(MACHINES) as Name[];
    for (let subset = 0; subset < 2 ** names.length; subset++) {
      const present = names.filter((_, index) => subset & (1 << index));
      const planOf = (own: Name) => stateOf(own, ...present.filter((name) => name !== own));
      for (const own of present) {
        for (const peer of planOf(own).peers) {
          const back = planOf(peer.id as Name).peers.find(({ id }) => id === own);
          expect(back?.relays).toEqual(peer.relays);
          expect(back?.subnet === undefined).toBe(peer.subnet === undefined);
          if (peer.subnet !== undefined) expect(peer.relays).toEqual([]);
          for (const relay of peer.relays) expect(planOf(relay as Name).isRelay).toBe(true);
        }
      }
    }
  });
});

it.each([
  [["cabin", "manager", "rented"], {}],
  [["manager", "rented"], { cabin: "manager" }],
  [["rented"], { cabin: "rented", manager: "rented" }],
  [[], {}],
])("while %j answer, the relays are %j", (answering, expected) => {
  const relays = chooseRelays(stateOf("attic", "cabin", "manager", "rented"), new Set(answering));
  expect(Object.fromEntries(relays)).toEqual(expected);
});

it("gives a relayed peer's address to the relay", () => {
  const lines = planUnderlayPeers(
    stateOf("attic", "cabin", "second"),
    new Map([["cabin", "second"]]),
    "key",
  );
  expect(lines.slice(lines.indexOf("[Peer]")).filter((line) => line !== "[Peer]")).toEqual([
    `PublicKey = ${MACHINES.cabin.publicKey}`,
    `PublicKey = ${MACHINES.second.publicKey}`,
    "AllowedIPs = 10.213.77.7/32",
    "AllowedIPs = 10.213.77.4/32",
    "AllowedIPs = 172.25.4.0/24",
    "Endpoint = [2001:db8::4]:51874",
    "PersistentKeepalive = 10",
  ]);
});

it("removes stale routes and rules, and claims no address that another link has", () => {
  const state = { ...stateOf("manager", "rented"), claimsAddress: true };
  const observed = {
    addresses: ["192.0.2.9"],
    otherAddresses: ["192.0.2.1"],
    routes: ["10.213.77.3", "10.213.77.8"].map((address) => ({ address, table: "main" })),
    rules: [{ priority: 5_180, from: "10.213.77.9" }],
  };
  expect(planUnderlayRoutes(state, observed).slice(1)).toEqual([
    "route delete 10.213.77.8 dev flt-underlay table main",
    "address flush dev flt-underlay to 192.0.2.9/32",
    "route replace 10.213.77.3 dev flt-underlay src 192.0.2.1 proto 211 table main",
    "rule delete priority 5180 table 51874",
  ]);
});

it.each([
  [[], [], "10.213.77.1"],
  [["10.213.77.1/32"], ["10.213.77.1", "10.213.77.3"], "10.213.77.2"],
  [["10.213.77.200/32"], [], "10.174.77.1"],
  [["10.0.0.0/8", "172.31.0.0/20"], [], "172.31.254.1"],
  [["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "198.18.0.0/15"], [], undefined],
])("with the routes %j and the addresses %j, the next is %s", (used, taken, expected) => {
  expect(allocateUnderlayAddress(used, taken)).toBe(expected);
});

it.each([{ endpoint: "vps.example" }, { publicKey: "a\nEND" }, { address: "::1" }])(
  "refuses a peer with %j",
  (change) => {
    const state = stateOf("manager", "rented");
    expect(() => checkUnderlay(state)).not.toThrow();
    const peers = state.peers.map((peer) => ({ ...peer, ...change }));
    expect(() => checkUnderlay({ ...state, peers })).toThrow();
  },
);
