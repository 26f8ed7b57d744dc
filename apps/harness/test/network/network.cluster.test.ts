import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { untilLogged } from "../observe.js";
import {
  canRunNetworkCluster,
  hasWireguard,
  type NetworkCluster,
  type NetworkMachine,
  runOn,
  startNetworkCluster,
} from "./cluster.js";
import { attachmentOf, containerFile, fetchFrom, startLoad } from "./containers.js";

// The cases share one cluster and build on each other. No lease expires in them.
describe.skipIf(!canRunNetworkCluster)("the container network of a manager and two workers", () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;
  let n2: NetworkMachine;
  let n3: NetworkMachine;
  /** Container addresses, by unit name without its suffix. */
  const at: Record<string, string> = {};

  const launch = (name: string, machine: NetworkMachine, ...lines: string[]) =>
    n1.api.put(`${name}.service`, {
      content: containerFile(machine, ...lines),
      desired: "launched",
    });
  const fromShop = (target: string) => fetchFrom(n1, at["shop-web"], target);
  const fromBlog = (target: string) => fetchFrom(n1, at["blog-web"], target);
  const serviceOf = async (network: string, name: string) =>
    (await n1.api.network()).services.find((s) => s.network === network && s.name === name)!;
  const footprint = async ({ host }: NetworkMachine) =>
    (await runOn(host, "sh", "-c", "ip -brief link; nft list tables")).stdout.match(
      /flotilla[\w-]*/g,
    );
  const findings = async () =>
    (await n1.api.doctor()).findings.filter(({ code }) => code.startsWith("network-"));

  /** Waits until a request has one of the expected answers, and each of them has come once. */
  async function reaches(ask: () => Promise<string>, ...expected: string[]): Promise<void> {
    await waitFor(`answers from ${expected}`, async () => {
      const answers = [await ask(), await ask(), await ask(), await ask()];
      expect([...new Set(answers)].sort()).toEqual(expected);
      return true;
    });
  }

  beforeAll(async () => {
    const flags = ["--machine-ttl=600"];
    const prepare = ({ host }: NetworkMachine) =>
      runOn(host, "ip", "route", "add", "172.25.7.0/24", "dev", "eth0");
    cluster = await startNetworkCluster({ workers: 2, flags, prepare });
    [n1, n2, n3] = cluster.machines;
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("leaves the hosts alone until a container needs it, and then avoids their networks", async () => {
    await waitFor("all machines", async () => (await n1.api.network()).machines.length === 3);
    for (const machine of cluster.machines) expect(await footprint(machine)).toBeNull();

    await launch("shop-web", n1, "Network=shop:alias=web", "PublishPort=8080:80");
    await launch("shop-db1", n2, "Network=shop:alias=db");
    await launch("shop-db2", n3, "Network=shop:alias=db");
    await launch("blog-web", n1, "Network=blog:alias=web", "PublishPort=80");
    await launch("blog-db", n2, "Network=blog:alias=db");
    for (const name of ["shop-web", "shop-db1", "shop-db2", "blog-web", "blog-db"]) {
      at[name] = (await attachmentOf(n1, name)).address;
    }
    const status = await cluster.ok("network");
    expect(status).toContain("Tunnel: VXLAN (not encrypted)\nRange:  172.24.0.0/16");
    expect(status).toMatch(/^n2\s+up\s+172\.24\.\d\.0\/24\s+10\.77\.0\.2\s+\S+\s+2$/m);
  });

  it("keeps two projects with the same service names apart", async () => {
    const [shop, blog] = [await serviceOf("shop", "db"), await serviceOf("blog", "db")];
    await reaches(() => fromShop(shop.address), "shop-db1", "shop-db2");
    await reaches(() => fromBlog(blog.address), "blog-db");
    await reaches(() => fromShop(at["shop-db2"]), "shop-db2");
    for (const target of [blog.address, at["blog-db"], at["blog-web"]]) {
      expect(await fromShop(target), target).toBe("refused");
    }
    expect(await fromBlog(shop.address)).toBe("refused");
    expect(await cluster.ok("exec", "blog-web", "--", "wget", "-Y", "off", "-qO-", "db")).toBe(
      "blog-db\n",
    );
    expect(await cluster.ok("network", "ls")).toMatch(
      /^blog\s+no\s+2\s+db, web\nshop\s+no\s+3\s+db, web$/m,
    );
    expect(await findings()).toEqual([]);
  });

  it("keeps containers from the API and the store of every machine", async () => {
    const targets = [49153, 2379, 2380].map((port) => `${n1.ip}:${port}`);
    for (const target of [...targets, `${n2.ip}:49153`]) {
      expect(await fromShop(target), target).toBe("refused");
      expect(await fetchFrom(n2, at["blog-db"], target), target).toBe("refused");
      // curl exits with 7 if it cannot connect.
      expect((await cluster.onClient("curl", "--noproxy", "*", target)).code, target).not.toBe(7);
    }
  });

  it("publishes given and free ports, and refuses one that the host uses", async () => {
    const { ports } = await attachmentOf(n1, "blog-web");
    const get = async (port: number) =>
      (await cluster.onClient("curl", "-s", "--noproxy", "*", `${n1.ip}:${port}`)).stdout.trim();
    await reaches(() => get(8080), "shop-web");
    await reaches(() => get(ports[0].host), "blog-web");
    expect(await cluster.ok("network", "containers")).toMatch(
      /^shop-web.service\s+n1\s.*8080->80\/tcp$/m,
    );
    await launch("clash", n1, "PublishPort=49153:80");
    await untilLogged(n1.api, "clash", /cannot publish port 49153\/tcp: it is used by flotillad/);
    await n1.api.destroy("clash.service");
  });

  it("loses no request while daemons restart or crash, and removes what ended meanwhile", async () => {
    const stop = await startLoad(n1, at["shop-web"], (await serviceOf("shop", "db")).address);
    await n1.restartDaemon("SIGUSR2");
    await n2.endDaemon("SIGKILL");
    const [gone] = (await n1.api.states()).filter(({ name }) => name === "blog-db.service");
    await n2.exec("kill", "-KILL", String(gone.mainPid));
    await n1.api.destroy("blog-db.service");
    await n2.restartDaemon();
    await waitFor("one link and one namespace to remain", async () => {
      const namespaces = (await n2.exec("ls", "/run/netns")).stdout.match(/flotillav\d+/g);
      const links = (await footprint(n2))?.filter((name) => name.startsWith("flotillav"));
      expect([namespaces, links]).toEqual(
        Array(2).fill([`flotillav${at["shop-db1"].split(".")[3]}`]),
      );
      return (await serviceOf("blog", "db")) === undefined;
    });
    const requests = await stop();
    expect(requests.filter(({ body }) => !body.startsWith("shop-db"))).toEqual([]);
    expect(new Set(requests.map(({ body }) => body)).size).toBe(2);
    expect((await attachmentOf(n1, "shop-db1")).address).toBe(at["shop-db1"]);
  });

  it.skipIf(!hasWireguard)("switches all machines to WireGuard if one requires it", async () => {
    await n2.restartDaemon("SIGUSR2", "--network-backend=wireguard");
    for (const machine of cluster.machines) {
      await waitFor("the new tunnel", async () => {
        const names = await footprint(machine);
        return names?.includes("flotilla-wg") && !names.includes("flotilla-vx");
      });
    }
    expect(await n3.ok("network", "status")).toContain("Tunnel: WireGuard (encrypted)");
    const { address } = await serviceOf("shop", "db");
    await reaches(() => fromShop(address), "shop-db1", "shop-db2");
  });

  it("takes a dead machine out of its services before its lease expires", async () => {
    // After a handover the machine can register again at once, in the next case.
    await n3.endDaemon("SIGUSR2");
    await n3.powerOff();
    const { address } = await waitFor("one backend", async () => {
      const service = await serviceOf("shop", "db");
      return service.backends.join() === at["shop-db1"] && service;
    });
    await reaches(() => fromShop(address), "shop-db1");
    expect((await n1.api.network()).machines[2]).toMatchObject({
      name: "n3",
      state: "unreachable",
    });
  });

  it("reports a clash after a reboot, and returns the machine's subnet once that is fixed", async () => {
    await n3.host.reset();
    await n3.boot();
    await runOn(n3.host, "ip", "route", "add", "172.24.64.0/18", "dev", "eth0");
    n3.start();
    await waitFor("the machine to give up the capability", async () => {
      const machine = (await n1.api.machines()).find(({ id }) => id === n3.id);
      return machine?.capabilities?.includes("network") === false;
    });
    expect(await findings()).toContainEqual(
      expect.objectContaining({
        code: "network-failed",
        where: "n3",
        what: "the container range 172.24.0.0/16 overlaps 172.24.64.0/18 on eth0",
        hint: expect.stringContaining("--network-range"),
      }),
    );
    expect(await footprint(n3)).toBeNull();

    await n1.api.destroy("shop-db2.service");
    await runOn(n3.host, "ip", "route", "delete", "172.24.64.0/18");
    await n3.restartDaemon();
    await launch("shop-db3", n3, "Network=shop:alias=db");
    const subnetOf = (address: string) => address.replace(/\d+$/, "");
    expect(subnetOf((await attachmentOf(n1, "shop-db3")).address)).toBe(subnetOf(at["shop-db2"]));
    const { address } = await serviceOf("shop", "db");
    await reaches(() => fromShop(address), "shop-db1", "shop-db3");
  });
});
