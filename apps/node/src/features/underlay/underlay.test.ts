import { describe, expect, it } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { UnderlayController } from "./controller.js";
import { closedPort } from "./findings.js";
import { linkFor } from "./invite.js";
import { INVITATION, REQUEST } from "./messages.js";
import { underlayStateOf } from "./state.js";

const key = (letter: string) => `${letter.repeat(42)}A=`;
const RENTED = {
  address: "10.213.77.1",
  publicKey: key("r"),
  endpoint: "203.0.113.1",
  invitedAt: 0,
};
const HOME = { name: "home", role: "manager", ip: "192.168.1.2" };
const JOINED = { name: "rented", role: "worker", ip: RENTED.address, distant: { exposed: true } };

/** A home with an invited rented server. `changes` adds or replaces records by kind and name. */
function viewOf(changes: Record<string, object> = {}) {
  const base = {
    member: { home: HOME },
    underlayKey: { home: { publicKey: key("h") } },
    underlayLink: { rented: RENTED },
    subnet: {},
    networkSettings: {},
    networkPeer: {},
    networkPool: {},
    trial: {},
  };
  const records = Object.entries(base).map(([kind, values]) => {
    const all = Object.entries({ ...values, ...changes[kind] });
    return [kind, new Map(all.map(([name, value]) => [name, { value }]))];
  });
  return { records: Object.fromEntries(records), units: new Map(), versionOf: () => 0 };
}

const peersOf = (id: string, changes?: Record<string, object>) =>
  underlayStateOf(viewOf(changes), id)?.peers.map((peer) => peer.id);

describe("a machine's underlay", () => {
  it("has the invited machine, and the machines that have published a key", () => {
    expect(peersOf("home")).toEqual(["rented"]);
    expect(peersOf("rented", { member: { old: { ...HOME, ip: "192.168.1.3" } } })).toEqual([
      "home",
    ]);
  });

  it("lets no worker take the key of another machine", () => {
    const member = { a: { name: "a", role: "worker", ip: "192.168.1.3" } };
    expect(peersOf("rented", { member, underlayKey: { a: { publicKey: key("h") } } })).toEqual([
      "home",
    ]);
  });

  it("lacks an invited machine that has joined directly", () => {
    expect(peersOf("home", { member: { rented: { ...HOME, ip: "192.168.1.3" } } })).toEqual([]);
  });

  it("contacts no machine that a restore has left behind, and none in a trial", () => {
    const left = { ...JOINED, removed: true, removedByRestore: true };
    expect(peersOf("home", { member: { rented: left } })).toEqual([]);
    expect(peersOf("home", { trial: { restore: {} } })).toBeUndefined();
  });
});

describe("an invitation", () => {
  const request = {
    machineId: "cabin",
    publicKey: key("c"),
    routes: [],
    localEndpoint: "10.0.0.2",
  };
  const again = { ...request, machineId: "rented", publicKey: RENTED.publicKey };
  const joined = { member: { rented: JOINED } };

  it("avoids the routes of the new machine and of the others", () => {
    expect(linkFor(viewOf(), request, {}, 5)).toEqual({
      address: "10.213.77.2",
      publicKey: key("c"),
      localEndpoint: "10.0.0.2",
      invitedAt: 5,
    });
    const view = viewOf({ networkPeer: { home: { routes: ["10.174.0.0/16"] } } });
    expect(linkFor(view, { ...request, routes: ["10.213.0.0/16"] }, {}, 5).address).toBe(
      "172.31.254.1",
    );
  });

  it("gives a member a new endpoint under its old address", () => {
    const link = linkFor(viewOf(joined), again, { endpoint: "203.0.113.9" }, 0);
    expect(link).toEqual({ ...RENTED, endpoint: "203.0.113.9" });
  });

  it.each([
    ["has joined with a public address", again],
    ["has joined with another key", { ...again, publicKey: key("x") }],
    ["has joined without it", { ...request, machineId: "home" }],
    ["has the key of machine home", { ...request, publicKey: key("h") }],
    ["also has its address 192.168.1.2", { ...request, localEndpoint: HOME.ip }],
  ])("is refused if it %s", (reason, asked) => {
    expect(() => linkFor(viewOf(joined), asked, {}, 0)).toThrow(reason);
  });

  it("is read only whole, and not as a request", () => {
    const invitation = { publicKey: key("r"), state: underlayStateOf(viewOf(), "rented")! };
    const text = INVITATION.encode(invitation);
    expect(INVITATION.decode(`${text}\n`)).toEqual(invitation);
    expect(INVITATION.decode(text.slice(0, -5))).toBeUndefined();
    expect(REQUEST.decode(text)).toBeUndefined();
  });
});

it("names the port of the side that is called", () => {
  const view = viewOf({
    member: { rented: JOINED },
    underlayLink: { cabin: { address: "10.213.77.2", publicKey: key("c"), invitedAt: 0 } },
  });
  const place = (own: string, peer: string) =>
    /51874 is open on (.*),/.exec(closedPort(underlayStateOf(view, own)!, peer, own))?.[1];
  expect(place("rented", "home")).toBe("rented");
  for (const [own, peer] of [
    ["home", "rented"],
    ["home", "cabin"],
    ["cabin", "home"],
  ]) {
    expect(place(own!, peer!), `${own} to ${peer}`).toContain("rented (203.0.113.1)");
  }
});

describe("the controller", () => {
  /** Runs a pass at each time in seconds, and returns the names of the records that are left after each. */
  async function leftAt(changes: Record<string, object>, ...times: number[]): Promise<string[]> {
    const { records } = viewOf(changes);
    const view = {
      records,
      canReadAll: () => true,
      noneNewer: () => [],
      lookup: () => ({}),
      reaches: async () => undefined,
    };
    async function txn({ success: [{ request }] }) {
      const [, folder, name] = /underlay-(link|key)s\/(.*)/.exec(String(Buffer.from(request.key)))!;
      records[folder === "link" ? "underlayLink" : "underlayKey"].delete(name);
      return { revision: 1 };
    }
    let now = 0;
    const context = { view, keys: registryKeys("/flotilla/"), store: { txn } };
    const controller = new UnderlayController(context as never, () => now);
    const left: string[] = [];
    for (const seconds of times) {
      now = seconds * 1_000;
      await controller.run(1);
      left.push([...records.underlayLink.keys(), ...records.underlayKey.keys()].join());
    }
    return left;
  }

  it("ends an unused invitation after an hour, and then deletes the keys", async () => {
    expect(await leftAt({}, 3_599, 3_600)).toEqual(["rented,home", ""]);
  });

  it("keeps a member's place, and that of a removed one for 20 s", async () => {
    expect(await leftAt({ member: { rented: JOINED } }, 9_000)).toEqual(["rented,home"]);
    const member = { rented: { ...JOINED, removed: true } };
    expect(await leftAt({ member }, 9_000, 9_019, 9_020)).toEqual([
      "rented,home",
      "rented,home",
      "",
    ]);
  });
});
