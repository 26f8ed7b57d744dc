import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { commandRunner } from "../src/host/commands.js";
import type { Endpoint, PublishedPorts } from "../src/index.js";
import { DNS_PORT, STORE_PORT } from "../src/names.js";
import { ask, canRun, type Machine, type Place, Site } from "./site.js";

const UDP = { protocol: "udp" } as const;
const SUBNET = { subnet: "172.20.0.0/24", gateway: "172.20.0.1" };
const SECOND = { subnet: "192.168.90.0/24", gateway: "192.168.90.1" };
const LAN = { subnet: "10.77.0.0/24", gateway: "10.77.0.254" };

const shell = (place: Place, script: string) => commandRunner(place.enter)(["sh", "-c", script]);
const node = (place: Place, script: string) =>
  commandRunner(place.enter)([process.execPath, "-e", script]);

describe.skipIf(!canRun)("containers with further addresses", () => {
  let site: Site;
  let n1: Machine;
  let n2: Machine;

  async function inSubnet(name: string, address: string, own: string): Promise<Place> {
    site.services.push({ address: own, backends: [address] });
    const container = { address, networks: ["home"], knownAs: { home: own }, outwardAddress: own };
    return await site.add(name, container, { endpoints: [{ own: { ...SUBNET, address: own } }] });
  }

  const onLan = (address: string, driver: "macvlan" | "ipvlan" = "macvlan"): Endpoint => ({
    own: { ...LAN, address },
    uplink: { driver, parent: "eth0" },
  });

  beforeAll(async () => {
    site = await Site.create(2);
    [n1, n2] = site.machines;
    site.subnets = [SUBNET, SECOND];
    await site.apply();
    for (const host of [n1, site.client]) await site.serve(host, "host", 7000);
  });
  afterAll(() => site?.[Symbol.asyncDispose]());

  it("reach each other in their subnet, which is closed to everyone else", async () => {
    const dns = await inSubnet("dns", "10.210.0.2", "172.20.0.2");
    const app = await inSubnet("app", "10.210.1.2", "172.20.0.3");
    const other = await site.add("other", { address: "10.210.0.3", networks: ["other"] });
    await site.apply();
    for (const options of [{}, UDP]) {
      expect(await ask(app, "172.20.0.2:80", options)).toBe("dns 172.20.0.3");
      expect(await ask(dns, "172.20.0.3:80", options)).toBe("app 172.20.0.2");
      expect(await ask(n2, "172.20.0.2:80", options)).toBe("dns 172.20.0.1");
      expect(await ask(n1, "10.210.0.2:80", options)).toBe("dns 172.20.0.1");
    }
    expect(await ask(dns, `${site.client.host.ip}:7000`)).toBe(`host ${n1.host.ip}`);
    expect(await ask(other, "172.20.0.2:80")).toBe("refused");
    for (const place of [app, n1]) expect(await ask(place, "172.20.0.9:80")).toBe("refused");
    await site.client.run(["ip", "route", "add", SUBNET.subnet, "via", n1.host.ip]);
    expect(await ask(site.client, "172.20.0.2:80", { wait: 0.3 })).toBe("silence");
  });

  it("show their host that address, except at the services that identify containers", async () => {
    const proxy = await inSubnet("proxy", "10.210.0.10", "172.20.0.10");
    await site.apply();
    await site.serve(n1, "daemon", DNS_PORT, STORE_PORT);

    for (const host of ["172.20.0.1", "10.210.0.1", n1.host.ip]) {
      expect(await ask(proxy, `${host}:7000`)).toBe("host 172.20.0.10");
    }
    expect(await ask(proxy, "172.20.0.1:7000", UDP)).toBe("host 172.20.0.10");
    expect(await ask(proxy, "10.210.0.1:7000", UDP)).toMatch(/^host /);
    expect(await ask(proxy, "10.210.0.1:53", UDP)).toBe("daemon 10.210.0.10");
    expect(await ask(proxy, `10.210.0.1:${STORE_PORT}`)).toBe("daemon 10.210.0.10");
  });

  it("connect from the subnet of the destination, if they share several", async () => {
    function inBoth(name, octet) {
      const address = `10.210.0.${octet}`;
      const knownAs = { home: `172.20.0.${octet}`, second: `192.168.90.${octet}` };
      for (const own of Object.values(knownAs)) {
        site.services.push({ address: own, backends: [address] });
      }
      const endpoints = [
        { own: { ...SUBNET, address: knownAs.home } },
        { own: { ...SECOND, address: knownAs.second } },
      ];
      return site.add(name, { address, networks: ["home", "second"], knownAs }, { endpoints });
    }
    const client = await inBoth("client", 11);
    await inBoth("server", 12);
    await site.apply();

    for (const net of ["172.20.0", "192.168.90"]) {
      for (const options of [{}, UDP]) {
        expect(await ask(client, `${net}.12:80`, options)).toBe(`server ${net}.11`);
        expect(await ask(n1, `${net}.12:80`, options)).toBe(`server ${net}.1`);
      }
      expect(await ask(client, `${net}.1:7000`)).toBe(`host ${net}.11`);
    }
  });

  it("do not see relayed clients in a subnet through which their ports are not published", async () => {
    const ports = [{ host: 8085, container: 80, count: 1, protocol: "tcp" }];
    const endpoints = [{}, { own: { ...SUBNET, address: "172.20.0.15" } }];
    const container = { address: "10.210.0.15", networks: ["blog", "home"], ports };
    site.services.push({ address: "172.20.0.15", backends: [container.address] });
    await site.add("blog", container, { endpoints, ipv6Ports: ports });
    await site.apply();

    const overIpv6 = `require("net").connect(8085, "::1").end("?").pipe(process.stdout)`;
    expect(await node(n1, overIpv6)).toBe("blog 10.210.0.1\n");
    expect(await ask(n1, "127.0.0.1:8085")).toBe("blog 10.210.0.1");
    expect(await ask(n1, "172.20.0.15:80")).toBe("blog 172.20.0.1");
    expect(await ask(n1, "10.210.0.15:81")).toBe("blog 172.20.0.1");
  });

  it("answer a client behind a router through the macvlan that it asked", async () => {
    // The client is the router of both networks, and also stands for a host behind it.
    const far = "198.51.100.7";
    await shell(site.client, `ip address add ${far}/32 dev lo`);
    await shell(site.client, "ip address add 10.78.0.1/24 dev eth0");
    const uplink = { driver: "macvlan", parent: "eth0" };
    const endpoints = [
      {},
      { uplink, own: { ...LAN, gateway: site.client.host.ip, address: "10.77.0.52" } },
      { uplink, own: { subnet: "10.78.0.0/24", gateway: "10.78.0.1", address: "10.78.0.52" } },
    ];
    const dns = await site.add("dns", { address: "10.210.0.13", networks: [] }, { endpoints });
    await site.apply();

    for (const own of ["10.77.0.52", "10.78.0.52"]) {
      expect(await ask(site.client, `${own}:80`, { from: far })).toBe(`dns ${far}`);
    }
    expect(await shell(dns, "ip route get 10.78.0.9 from 10.77.0.52")).toContain("dev eth1");
    expect(await shell(dns, `ip route get ${far}`)).toContain("dev eth0");

    // A VPN server in the container has its own routes to its clients.
    await shell(dns, "ip link add vpn up type bridge && ip route add 10.8.0.0/24 dev vpn");
    expect(await shell(dns, "ip route get 10.8.0.2 from 10.77.0.52")).toContain("dev vpn");
  });

  it("have their default route on the network that is chosen for it", async () => {
    const endpoints = [{}, { ...onLan("10.77.0.53"), isGateway: true }];
    const hub = await site.add("hub", { address: "10.210.0.14", networks: [] }, { endpoints });
    expect(await shell(hub, "ip route show default")).toContain("via 10.77.0.254 dev eth1");
  });

  it("are hosts of the machine's own network with macvlan, and keep their published ports", async () => {
    const ports = [{ host: 8080, container: 80, count: 1, protocol: "tcp" }] as const;
    const container = {
      address: "10.210.0.4",
      networks: [],
      uplinkAddresses: ["10.77.0.50"],
      ports,
    };
    const endpoints = [{ ...onLan("10.77.0.50"), mac: "02:00:00:00:00:50" }, {}];
    const hub = await site.add("hub", container, { endpoints });
    await site.apply();
    const client = site.client.host.ip;
    expect(await ask(site.client, "10.77.0.50:80", UDP)).toBe(`hub ${client}`);
    expect(await ask(hub, `${client}:7000`)).toBe("host 10.77.0.50");
    expect(await shell(site.client, "ip neighbour show 10.77.0.50")).toContain("02:00:00:00:00:50");
    expect(await shell(hub, "ip route show default")).toContain("via 10.77.0.254 dev eth0");
    expect(await ask(site.client, `${n1.host.ip}:8080`)).toBe(`hub ${client}`);
    expect(await ask(n1, "10.77.0.50:80", UDP)).toBe("hub 10.210.0.1");

    // Its successor has the same MAC address while a process keeps the old namespace.
    await n1.network.removeUplinks("10.210.0.4");
    await site.add("next", { address: "10.210.0.5", networks: [] }, { endpoints });
    expect(await ask(site.client, "10.77.0.50:80")).toBe(`next ${client}`);
  });

  it("share the machine's MAC address with ipvlan, or learn that the kernel lacks it", async () => {
    const trial = "ip link add link eth0 name trial type ipvlan && ip link delete trial";
    const hasDriver = await shell(n2, trial).then(
      () => true,
      () => false,
    );
    const endpoints = [onLan("10.77.0.51", "ipvlan")];
    const adding = site.add("shared", { address: "10.210.1.4", networks: [] }, { endpoints });
    if (hasDriver) {
      await adding;
      expect(await ask(site.client, "10.77.0.51:80")).toBe(`shared ${site.client.host.ip}`);
    } else await expect(adding).rejects.toThrow(/^cannot create ipvlan on eth0: /);
  });

  it("serve ports on each IPv6 address of their host, until they are removed", async () => {
    await shell(
      n1,
      "ip address add fd77::1/64 dev eth0 nodad; ip address add fd77::2/64 dev eth0 nodad",
    );
    await shell(site.client, "ip address add fd77::9/64 dev eth0 nodad");
    const ipv6Ports: PublishedPorts[] = [
      { host: 9000, container: 80, count: 2, protocol: "udp" },
      { host: 9000, container: 90, count: 1, protocol: "tcp" },
      { ip: "::1", host: 9001, container: 90, count: 1, protocol: "tcp" },
    ];
    const web = await site.add("web", { address: "10.210.0.6", networks: [] }, { ipv6Ports });
    await site.apply();
    const echo = `require("net").createServer({ allowHalfOpen: true }, (s) => s.on("error", () => {}).pipe(s)).listen(90, "0.0.0.0", console.log)`;
    await site.start(web, [process.execPath, "-e", echo]);
    // It ends its side first, and reads late, so that the relay has to hold data back.
    const download = (place: Place, host: string, port: number) =>
      node(
        place,
        `const sent = require("crypto").randomBytes(2e7), socket = require("net").connect(${port}, "${host}").end(sent);
        socket.on("error", ({ code }) => console.log(code));
        setTimeout(() => socket.toArray().then((all) => console.log(sent.equals(Buffer.concat(all))), () => {}), 200);`,
      );
    expect(await download(site.client, "fd77::1", 9000)).toBe("true\n");
    // These are more connections than the relay has pipes. Half of them are abandoned.
    const many = `const sent = require("crypto").randomBytes(8e6);
      const sockets = Array.from({ length: 24 }, () => require("net").connect(9000, "fd77::1").end(sent));
      Promise.all(sockets.map((socket) => require("events").once(socket, "readable"))).then(async () => {
        for (const socket of sockets.splice(0, 12)) socket.destroy();
        const echoes = await Promise.all(sockets.map((socket) => socket.toArray()));
        console.log(echoes.every((chunks) => sent.equals(Buffer.concat(chunks))));
      });`;
    expect(await node(site.client, many)).toBe("true\n");
    expect(await download(n1, "::1", 9001)).toBe("true\n");
    expect(await download(site.client, "fd77::1", 9001)).toBe("ECONNREFUSED\n");
    for (const host of ["fd77::1", "fd77::2"]) {
      const script = `const socket = require("dgram").createSocket("udp6");
        socket.on("message", (data) => process.stdout.write(data, () => socket.close()));
        socket.connect(9001, "${host}", () => socket.send("?"));`;
      expect(await node(site.client, script)).toBe("web 10.210.0.1\n");
    }

    const second = site.add("second", { address: "10.210.0.7", networks: [] }, { ipv6Ports });
    await expect(second).rejects.toThrow(
      "cannot publish port [::]:9000/udp: Address already in use",
    );
    site.containers = site.containers.filter(({ address }) => !/^10\.210\.0\.[67]$/.test(address));
    await site.apply();
    await waitFor(
      "the ports to close",
      async () => !(await shell(n1, "ss -lntu")).includes(":900"),
    );
  });

  it("have a range whose route has the only scope that Docker's new networks avoid", async () => {
    expect(await shell(n1, "ip route show scope link")).toContain("10.210.0.0/16");
  });

  it("leave no route or address of a subnet that is gone", async () => {
    expect(await shell(n1, "ip route; ip address")).toContain("172.20.0.");
    [site.subnets, site.services] = [[], []];
    await site.apply();
    expect(await shell(n1, "ip route; ip address")).not.toContain("172.20.0.");
  });
});
