import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ask, canRun, type Machine, type Place, Site } from "./site.js";

const SERVICE = "10.210.240.5";
const PORTS = [{ host: 8080, container: 80, count: 2, protocol: "tcp" }];
const BRIEFLY = { wait: 0.2 };

const CONNECT_IPV6 = `use IO::Socket::IP;
IO::Socket::IP->new(PeerHost => "::1", PeerPort => shift, Timeout => 0.2) or print $!`;

describe.skipIf(!canRun)("a pause", () => {
  let site: Site;
  let n1: Machine;
  let app: Place;

  async function pause(forMs: number, ports = PORTS): Promise<void> {
    site.pauses = [{ addresses: [SERVICE], ports, untilMs: Date.now() + forMs }];
    await site.apply();
  }

  async function startDatabase(name: string, address: string): Promise<void> {
    await site.add(name, { address, networks: ["shop"], ports: PORTS });
    site.services = [{ address: SERVICE, backends: [address] }];
    site.pauses = [];
    await site.apply();
  }

  async function removeDatabase(): Promise<void> {
    site.containers = site.containers.filter(({ ports }) => ports === undefined);
    site.services = [{ address: SERVICE, backends: [] }];
    await site.apply();
  }

  const askEveryWay = (options = {}) =>
    Promise.all([
      ask(app, `${SERVICE}:80`, options),
      ask(n1, `${SERVICE}:80`, options),
      ask(n1, "127.0.0.1:8080", options),
      ask(site.client, `${n1.host.ip}:8081`, options),
    ]);

  beforeAll(async () => {
    site = await Site.create(1);
    [n1] = site.machines;
    await site.apply();
    app = await site.add("app", { address: "10.210.0.2", networks: ["shop"] });
    await site.serve(site.client, "outside", 8080);
  });
  afterAll(() => site?.[Symbol.asyncDispose]());

  it("keeps new connections for the next container, and leaves others alone", async () => {
    await startDatabase("old", "10.210.0.3");
    const open = site.flow(app, `${SERVICE}:80`);
    expect(await open()).toMatch(/^old /);

    await pause(600_000);
    const waiting = askEveryWay();
    expect(await askEveryWay(BRIEFLY)).toEqual(Array(4).fill("silence"));
    expect(await open()).toMatch(/^old /);
    expect(await ask(app, `${site.client.host.ip}:8080`)).toMatch(/^outside /);

    await removeDatabase();
    expect(await open()).toBe("refused");
    await startDatabase("new", "10.210.0.4");
    expect(await waiting).toEqual(Array(4).fill(expect.stringMatching(/^new /)));
  });

  it("ends although no program removes it", async () => {
    await removeDatabase();
    await pause(500);
    expect(await askEveryWay()).toEqual(Array(4).fill("refused"));
  });

  it("gives each connection its own deadline", async () => {
    await removeDatabase();
    site.pauses = [{ addresses: [SERVICE], ports: PORTS, untilMs: 4e12, waitMs: 2_000 }];
    await site.apply();
    expect(await askEveryWay()).toEqual(Array(4).fill("refused"));
    expect(await askEveryWay(BRIEFLY)).toEqual(Array(4).fill("silence"));

    site.pauses = [{ addresses: [SERVICE], ports: PORTS, untilMs: 4e12, waitMs: 600_000 }];
    await site.apply();
    const patient = askEveryWay();
    expect(await askEveryWay(BRIEFLY)).toEqual(Array(4).fill("silence"));
    await startDatabase("next", "10.210.0.5");
    expect(await patient).toEqual(Array(4).fill(expect.stringMatching(/^next /)));
  });

  it("applies to a port only on the addresses that publish it", async () => {
    const on = (ip, host) => ({ ip, host, container: 80, count: 1, protocol: "tcp" });
    await pause(600_000, [on("127.0.0.1", 9000), on("::", 9001), on("::1", 9002)]);
    const overIpv6 = (port) => n1.run(["perl", "-e", CONNECT_IPV6, String(port)]);

    expect(await ask(n1, "127.0.0.1:9000", BRIEFLY)).toBe("silence");
    expect(await ask(site.client, `${n1.host.ip}:9000`)).toBe("refused");
    expect(await ask(n1, "127.0.0.1:9001")).toBe("refused");
    expect(await overIpv6(9000)).toMatch(/refused/);
    expect(await overIpv6(9001)).toMatch(/timed out/);
    expect(await overIpv6(9002)).toMatch(/timed out/);
  });
});
