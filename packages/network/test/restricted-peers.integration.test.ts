import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { wireguardPublicKey } from "../src/host/wireguard.js";
import { HostUnderlay, planUnderlay, type UnderlayMachine } from "../src/internal.js";
import { ask, canRun, has, type Machine, RANGE, Site } from "./site.js";

const hasWireguard = canRun && has("wg") && has("wireguard-go");

function describe({ key, host, subnet }: Machine, role: UnderlayMachine["role"], address: string) {
  const publicKey = wireguardPublicKey(key);
  return { id: host.name, name: host.name, role, address, publicKey, subnet };
}

it.skipIf(!canRun)(
  "lets a restricted peer reach only routed ports and shared networks",
  async () => {
    await using site = await Site.create(2);
    const [home, rented] = site.machines as [Machine, Machine];
    await site.apply();
    await site.add("web", { address: "10.210.0.2", networks: ["shop"], routedPorts: [80] });
    await site.add("cache", { address: "10.210.0.3", networks: ["edge"] });
    const edge = await site.add("edge", { address: "10.210.1.2", networks: ["edge"] });
    await site.apply();
    expect(await ask(rented, "10.210.0.2:81")).toMatch(/^web /);

    const state = site.stateOf(home);
    const peers = state.peers.map((peer) => ({ ...peer, restricted: true }));
    await home.network.apply({ ...state, peers });
    expect(await ask(rented, "10.210.0.2:80")).toMatch(/^web /);
    expect(await ask(rented, "10.210.0.2:81")).toBe("refused");
    expect(await ask(rented, "10.210.0.2:80", { protocol: "udp" })).toBe("refused");
    expect(await ask(rented, "10.210.0.3:80")).toBe("refused");
    expect(await ask(edge, "10.210.0.3:80")).toMatch(/^cache /);

    // The home does not know this container, whatever its own machine believes.
    const unknown = await site.add("unknown", { address: "10.210.1.3", networks: ["shop"] });
    await site.apply({}, [rented]);
    expect(await ask(unknown, "10.210.0.2:80", { wait: 0.5 })).toBe("silence");
  },
);

it.skipIf(!hasWireguard)(
  "lets an exposed peer reach only the open ports of a host without container networks",
  async () => {
    await using site = await Site.create(2);
    const [home, rented] = site.machines as [Machine, Machine];
    const near = describe(home, "manager", home.host.ip);
    const far = { ...describe(rented, "exposed", "10.213.77.1"), endpoint: rented.host.ip };
    const onHome = new HostUnderlay(home.run);
    const open = (openPorts: number[]) =>
      onHome.apply({ ...planUnderlay(near, [far]), openPorts }, new Map(), home.key);
    await site.serve(home, "home", 80, 81);
    await new HostUnderlay(rented.run).apply(planUnderlay(far, [near]), new Map(), rented.key);
    const askHome = (port: number, options = {}) =>
      ask(rented, `${near.address}:${port}`, { wait: 0.5, ...options });

    await open([80, 81]);
    await waitFor("port 81", async () => (await askHome(81)) === `home ${far.address}`);
    await open([80]);
    expect(await askHome(80, { wait: 30 })).toBe(`home ${far.address}`);
    expect(await askHome(81)).toBe("silence");
    expect(await askHome(80, { protocol: "udp" })).toBe("silence");
  },
);

it.skipIf(!hasWireguard)(
  "keeps an exposed peer out while the firewall is missing, or does not know it",
  async () => {
    await using site = await Site.create(2);
    const [home, rented] = site.machines as [Machine, Machine];
    const near = describe(home, "manager", home.host.ip);
    const far = { ...describe(rented, "exposed", "10.213.77.1"), endpoint: rented.host.ip };
    const onHome = new HostUnderlay(home.run);
    const applyUnderlay = () =>
      onHome.apply({ ...planUnderlay(near, [far], RANGE), openPorts: [80] }, new Map(), home.key);
    const applyNetwork = (machine: Machine, subnet?: string) => {
      const state = site.stateOf(machine);
      const peers = state.peers.map((peer) => ({
        ...peer,
        subnet: subnet ?? peer.subnet,
        underlay: "direct" as const,
        restricted: machine === home,
      }));
      return machine.network.apply({ ...state, peers }, { repair: true });
    };
    const answers = (to: string) =>
      waitFor(to, async () => /^(home|web) /.test(await ask(rented, to, { wait: 1 })));
    const isSilent = async (to: string) =>
      expect(await ask(rented, to, { wait: 0.5 }), to).toBe("silence");

    await site.serve(home, "home", 80, 81);
    const farState = planUnderlay(far, [near], RANGE);
    await new HostUnderlay(rented.run).apply(farState, new Map(), rented.key);
    await applyUnderlay();
    await applyNetwork(home);
    await site.add("web", { address: "10.210.0.2", networks: ["shop"], routedPorts: [80] });
    for (const machine of site.machines) await applyNetwork(machine);
    await answers(`${near.address}:80`);
    await answers("10.210.0.2:80");

    await home.run(["nft", "flush ruleset"]);
    await isSilent(`${near.address}:81`);
    await isSilent("10.210.0.2:81");

    // The underlay's table returns before that of the containers.
    await applyUnderlay();
    await answers(`${near.address}:80`);
    await isSilent("10.210.0.2:81");
    await isSilent("10.210.0.1:81");

    // The containers' table has another peer in the underlay, but not yet this one.
    await applyNetwork(home, "10.210.9.0/24");
    await home.run(["ip", "route", "add", rented.subnet, "dev", "flt-underlay"]);
    await isSilent("10.210.0.2:81");

    await applyNetwork(home);
    await answers("10.210.0.2:80");
  },
);
