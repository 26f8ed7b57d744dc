import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { type NetworkMachine, runOn } from "../network/cluster.js";
import { fetchFrom } from "../network/containers.js";
import { DISTANT, shellIn } from "./internet.js";
import { canRunSites, Sites, seesPaths, underlayTraces } from "./sites.js";

function answers(machine: NetworkMachine, from: string, to: string, name: string) {
  return waitFor(`${name} to answer`, async () => (await fetchFrom(machine, from, to)) === name);
}

/** The guide promises this time after a change of address. WireGuard's timers decide it, not the CPU. */
const HEALING = { timeoutMs: 30_000 };

/** Waits until a machine reaches another one's API, which needs no certificate for its health. */
function reaches(from: NetworkMachine, to: NetworkMachine, limit?: typeof HEALING) {
  const curl = ["curl", "-ksS", "--noproxy", "*", "--max-time", "2", `${to.addresses.api}/health`];
  const isReached = async () => (await runOn(from.host, ...curl)).stdout.includes(to.id);
  return waitFor(`${from.name} to reach ${to.name}`, isReached, limit);
}

describe.skipIf(!canRunSites)("the underlay", () => {
  it("joins a rented server to a home, survives faults, and is undone by a removal", async () => {
    const sites = await Sites.create();
    const home = await sites.internet.addHome(DISTANT);
    const server = await sites.boot("home", home);
    const rented = await sites.boot("rented");
    await server.init();
    await sites.cluster.loadBusybox();
    const db = await sites.serve("db", server);
    const pids = await server.pidsOf("db.service", 1);
    expect(underlayTraces(server)).toEqual([]);

    const address = await sites.add(rented, rented.ip);
    await server.sees("voter up", "worker up");
    const members = await server.api.membership.members();
    expect(members[1]).toMatchObject({ ip: address, distant: { exposed: true } });
    await expect(server.api.membership.setRole(rented.id, "manager")).rejects.toThrow(/tunnel/);
    const web = await sites.serve("web", rented);
    await answers(rented, web, db, "db");
    await answers(server, db, web, "web");
    await seesPaths(server, "rented up");
    expect(shellIn(server.host, "ip -brief link")).not.toContain("flotilla-wg");

    const publicIp = home.changeAddress();
    await reaches(rented, server, HEALING);
    await waitFor("the new endpoint", async () => {
      const [path] = await rented.api.membership.underlayPaths();
      return path.endpoint?.startsWith(`${publicIp}:`);
    });

    // Another program removes the link on one side, and the firewall and the rules on the other.
    shellIn(server.host, "ip link delete flt-underlay");
    shellIn(rented.host, "nft delete table inet flotilla-underlay; ip rule flush table 51874");
    await reaches(rented, server);
    await answers(rented, web, db, "db");
    expect(shellIn(rented.host, "nft list tables")).toContain("flotilla-underlay");

    await rented.endDaemon("SIGUSR2");
    expect(await fetchFrom(server, db, web)).toBe("web");
    await rented.powerOff();
    await waitFor("the finding", async () => {
      const { findings } = await server.api.doctor();
      const finding = findings.find(({ code }) => code === "underlay-down");
      return finding?.hint.includes(`UDP port 51874 is open on rented (${rented.ip})`);
    });
    await rented.powerOn();
    await rented.printed(/node is up/);
    await server.sees("voter up", "worker up");
    expect(await server.pidsOf("db.service", 1)).toEqual(pids);

    await server.powerOff();
    await server.powerOn();
    await reaches(rented, server);
    await server.sees("voter up", "worker up");

    await server.api.membership.remove(rented.id, { force: true });
    await rented.printed(/^flotillad: .* was removed from the cluster/m);
    expect(shellIn(rented.host, "ip link; ip rule; nft list tables")).not.toMatch(/underlay|51874/);
    await waitFor("the home's tunnel to go", () => underlayTraces(server).length === 0);
  }, 900_000);

  it("joins workers behind NAT to a public manager, directly within a home", async () => {
    const sites = await Sites.create();
    const manager = await sites.boot("manager");
    const first = await sites.internet.addHome(DISTANT);
    const second = await sites.internet.addHome(DISTANT, "10.0.0");
    const a = await sites.boot("a", first);
    const b = await sites.boot("b", first);
    const c = await sites.boot("c", second);
    await manager.init();
    await sites.cluster.loadBusybox();
    for (const worker of [a, b, c]) await sites.add(worker);

    await seesPaths(a, "b up", "c via manager", "manager up");
    await seesPaths(c, "a via manager", "b via manager", "manager up");
    await reaches(a, c);
    const onA = await sites.serve("on-a", a);
    const onC = await sites.serve("on-c", c);
    const onManager = await sites.serve("on-manager", manager);
    await answers(a, onA, onC, "on-c");
    await answers(manager, onManager, onA, "on-a");

    first.cut();
    await seesPaths(a, "b up", "c down", "manager down");
    await reaches(a, b);
    first.changeAddress();
    first.restore();
    await answers(c, onC, onA, "on-a");

    await c.stop();
    const { stdout } = await c.flotillad(
      "uninstall",
      `--data-dir=${c.data}`,
      `--system-root=${c.home}/root`,
    );
    expect(stdout).toContain("Removed the tunnel");
    expect(underlayTraces(c)).toEqual([]);
  }, 900_000);

  it("joins a second home and a later manager through the rented server", async () => {
    const sites = await Sites.create();
    const home = await sites.internet.addHome(DISTANT);
    const server = await sites.boot("home", home);
    const rented = await sites.boot("rented");
    const cabin = await sites.boot("cabin", await sites.internet.addHome(DISTANT, "10.0.0"));
    await server.init();
    await sites.cluster.loadBusybox();
    await sites.add(rented, rented.ip);
    // As Docker and ufw leave it.
    const closed = "chain forward { type filter hook forward priority 0; policy drop; }";
    shellIn(rented.host, `nft 'table ip closed { ${closed}; }'`);
    await sites.add(cabin);
    await seesPaths(cabin, "home via rented", "rented up");
    const db = await sites.serve("db", server);
    const web = await sites.serve("web", cabin);
    await answers(cabin, web, db, "db");

    const later = await sites.boot("later", home);
    await later.join(await sites.token());
    await seesPaths(later, "cabin via rented", "rented up");
    await reaches(rented, later);
    await reaches(cabin, later);
  }, 900_000);

  it("follows a manager's new address after the set-up is repeated", async () => {
    const sites = await Sites.create();
    const server = await sites.boot("home", await sites.internet.addHome());
    const rented = await sites.boot("rented");
    await server.init();
    const address = await sites.add(rented, rented.ip);

    await server.stop();
    const gateway = shellIn(server.host, "ip route show default").trim();
    const link = /dev (\S+)/.exec(gateway)![1];
    shellIn(
      server.host,
      `ip -4 address flush dev ${link}; ip address add 192.168.1.50/24 dev ${link}; ip route add ${gateway}`,
    );
    await server.init("--public-ip=192.168.1.50");
    const again = await sites.invite(rented, rented.ip);
    expect(again.address).toBe(address);
    await rented.stop();
    await rented.join(await sites.token(), `--underlay=${again.invitation}`);
    await server.sees("voter up", "worker up");
  }, 900_000);

  it("names the closed port, and leaves nothing after an abandoned join", async () => {
    const sites = await Sites.create();
    const server = await sites.boot("home", await sites.internet.addHome());
    const rented = await sites.boot("rented");
    const other = await sites.boot("other");
    await server.init();
    const closed = "chain input { type filter hook input priority 0; udp dport 4000-60000 drop; }";
    shellIn(rented.host, `nft 'table ip closed { ${closed}; }'`);
    const { id, address, invitation } = await sites.invite(rented, rented.ip);
    const join = ["join", await sites.token(), "--no-check", `--underlay=${invitation}`];

    expect((await other.setUp(...join)).stderr).toContain("the invitation is for another machine");
    const { code, stderr } = await rented.setUp(...join);
    expect(code).toBe(1);
    expect(stderr).toMatch(
      /no manager answers through the tunnel\n.*51874 is open on this machine/,
    );
    expect(underlayTraces(rented)).toEqual([]);
    expect((await sites.invite(rented, rented.ip)).address).toBe(address);

    await server.api.membership.withdrawInvitation(id);
    await waitFor("the home's tunnel to go", () => underlayTraces(server).length === 0);
    shellIn(rented.host, "nft delete table ip closed");
    await sites.add(rented, rented.ip);
    await expect(server.api.membership.withdrawInvitation(id)).rejects.toThrow(/already joined/);
  }, 900_000);
});
