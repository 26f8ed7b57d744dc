// The path that `machine add --dry-run` chooses in real networks.
import { PATIENCE } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { DebianServer } from "./debian-server.js";
import { type Home, shellIn } from "./internet.js";
import { canRunServers, Servers, type Shell } from "./servers.js";

/** Drops the new connections from an address, as a firewall does. */
async function dropFrom(server: DebianServer, ip: string): Promise<AsyncDisposable> {
  const chain = `chain input { type filter hook input priority 0; ip saddr ${ip} ct state new drop; }`;
  await server.sh(`apt-get update -qq; apt-get install -qqy --no-install-recommends nftables
    nft 'table ip closed { ${chain}; }'`);
  return {
    [Symbol.asyncDispose]: async () => void (await server.sh("nft delete table ip closed")),
  };
}

describe.runIf(canRunServers)("the path of a new machine", { timeout: 300_000 * PATIENCE }, () => {
  let servers: Servers;
  let home: Home;
  let other: Home;
  let manager: DebianServer;
  let neighbour: DebianServer;
  let rented: DebianServer;
  /** In the other home, with the addresses of the manager and of its neighbour. */
  let twins: DebianServer[];
  let laptop: Shell;

  const plan = (...args: string[]) => laptop.flotilla("machine", ...args, "--dry-run");
  const pathsOf = async (...args: string[]) =>
    (await laptop.ok("machine", ...args, "--dry-run")).match(/(?<= {2}).*(address|WireGuard).*/g);
  const root = ({ ip }: DebianServer) => `root@${ip}`;

  beforeAll(async () => {
    servers = await Servers.create();
    [home, other] = [await servers.internet.addHome(), await servers.internet.addHome()];
    manager = await servers.add("home", home.lan);
    neighbour = await servers.add("neighbour", home.lan);
    twins = [await servers.add("twin1", other.lan), await servers.add("twin2", other.lan)];
    rented = await servers.add("rented");
    for (const [i, twin] of twins.entries()) other.forwardSsh(2201 + i, twin.ip);
    laptop = await servers.openShell(await servers.add("laptop", home.lan));
    await laptop.ok("machine", "init", root(manager));
  }, 600_000 * PATIENCE);
  afterAll(() => servers?.[Symbol.asyncDispose](), 300_000);

  it("is direct in the LAN, whichever directions a firewall closes", async () => {
    const direct = [`use the address ${neighbour.ip}, on the cluster's private network`];
    expect(await pathsOf("add", root(neighbour))).toEqual(direct);
    await using _ = await dropFrom(neighbour, manager.ip);
    expect(await pathsOf("add", root(neighbour))).toEqual(direct);
    await using __ = await dropFrom(manager, neighbour.ip);
    expect(await pathsOf("add", root(neighbour))).toEqual(direct);
  });

  it("is direct across a router, if a connection arrives in either direction", async () => {
    const server = await servers.add("routed", home.lan);
    shellIn(
      home.lan,
      "ip address add 10.9.0.254/24 dev br0; echo 0 | tee /proc/sys/net/ipv4/conf/*/send_redirects",
    );
    shellIn(
      server.host,
      "ip address flush dev eth0; ip address add 10.9.0.1/24 dev eth0; ip route add default via 10.9.0.254",
    );
    // With a rented server, a path through it would be possible.
    const path = async () => (await pathsOf("add", root(rented), "root@10.9.0.1"))[1];
    {
      await using _ = await dropFrom(server, manager.ip);
      expect(await path()).toMatch(/^use the address 10.9.0.1/);
    }
    await using _ = await dropFrom(manager, "10.9.0.1");
    expect(await path()).toMatch(/^use the address 10.9.0.1/);
  });

  it("is WireGuard to a rented server, which cannot be a manager", async () => {
    expect(await pathsOf("add", root(rented))).toEqual([
      `accept WireGuard from the cluster on UDP port 51874 of ${rented.ip}, because it cannot reach the cluster at ${manager.ip}`,
    ]);
    const { code, stderr } = await plan("add", root(rented), "--role=manager");
    expect(stderr).toMatch(/as a manager: NAT separates it.*leave out --role/s);
    expect(code).toBe(1);
  });

  it("is WireGuard although the provider's private network has the home's addresses", async () => {
    const link = "ip link add private up type veth peer provider; ip link set provider up";
    shellIn(rented.host, `${link}; ip address add 192.168.7.7/16 dev private`);
    const paths = await pathsOf("add", root(rented));
    shellIn(rented.host, "ip link delete private");
    expect(paths).toEqual([expect.stringMatching(`^accept WireGuard .* of ${rented.ip}`)]);
  });

  it.each([2201, 2202])("does not take another home for this one (port %i)", async (port) => {
    const twin = `root@${other.publicIp}:${port}`;
    const { code, stderr } = await plan("add", twin);
    expect(stderr).toMatch(/not in the network of 192.168.1.1.*add a server with a public/s);
    expect(code).toBe(1);
    const [, path] = await pathsOf("add", root(rented), twin);
    expect(path).toMatch(`connect through WireGuard to UDP port 51874 of ${root(rented)}, because`);
  });

  it("is WireGuard to the public address that a provider translates", async () => {
    other.forwardSsh(22, twins[1].ip);
    expect(await pathsOf("add", `root@${other.publicIp}`)).toEqual([
      expect.stringMatching(`^accept WireGuard .* of ${other.publicIp}`),
    ]);
  });

  it("is planned for the servers of a new cluster too", async () => {
    expect(await pathsOf("init", root(rented), root(neighbour))).toEqual([
      `use the address ${rented.ip}, at which SSH reached it`,
      `connect through WireGuard to UDP port 51874 of the cluster's machines, because ${rented.ip} cannot reach it at ${neighbour.ip}`,
    ]);
    const [, path] = await pathsOf("init", root(neighbour), root(rented));
    expect(path).toMatch(/^accept WireGuard/);
  });

  it("is direct between public servers, although a firewall closes everything", async () => {
    const second = await servers.add("second");
    await using _ = await dropFrom(rented, second.ip);
    await using __ = await dropFrom(second, rented.ip);
    const [, path] = await pathsOf("init", root(rented), root(second));
    expect(path).toBe(`use the address ${second.ip}, at which SSH reached it`);
  });
});
