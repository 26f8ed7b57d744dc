// Workers behind NAT join a public manager. The tests share the servers, and run in order.
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { DebianServer } from "./debian-server.js";
import { DISTANT, type Home } from "./internet.js";
import { canRunServers, enableUfw, LONG, openPorts, Servers, type Shell } from "./servers.js";

const serviceOn = (machine: string) => `  ${machine}:
    image: localhost/busybox:1
    init: true
    command: sh -c "echo ${machine} >/index.html; exec httpd -f -h /"
    x-flotilla: { machine: ${machine} }
`;

describe.runIf(canRunServers)("workers behind NAT", { timeout: 900_000 * PATIENCE }, () => {
  const homes: { line: Home; server: DebianServer }[] = [];
  let servers: Servers;
  let manager: DebianServer;
  let laptop: Shell;

  const fetchFrom = (from: string, to: string) => {
    const wget = ["exec", "-T", from, "timeout", "5", "wget", "-qO-", `http://${to}/`];
    const isAnswered = async () => (await laptop.ok("compose", ...wget)) === `${to}\n`;
    return waitFor(`${from} to reach ${to}`, isAnswered, LONG);
  };

  beforeAll(async () => {
    servers = await Servers.create();
    manager = await servers.add("manager");
    for (const name of ["first", "second"]) {
      const line = await servers.internet.addHome(DISTANT);
      homes.push({ line, server: await servers.add(name, line.lan) });
    }
    for (const server of [manager, homes[0].server]) await enableUfw(server);
    laptop = await servers.openShell(await servers.add("laptop", homes[0].line.lan));
    await laptop.ok("machine", "init", `root@${manager.ip}`, "--open-ports");
    await servers.buildBusybox(laptop);
  }, 900_000 * PATIENCE);
  afterAll(() => servers?.[Symbol.asyncDispose](), 300_000);

  it("adds one from its LAN, and opens one port on the manager", async () => {
    const [{ server }] = homes;
    const printed = await laptop.ok("machine", "add", `root@${server.ip}`, "--open-ports");
    expect(printed).toMatch(/connect through WireGuard .*first \(\S+\) is a worker/s);
    expect(await openPorts(manager)).toEqual(["22/tcp", "51874/udp", "80,443/tcp"]);
    expect(await openPorts(server)).toEqual(["22/tcp", "80,443/tcp"]);
    expect(await laptop.ok("ssh", "first", "hostname")).toBe("first\n");
  });

  it("adds one with the same private address in another home, through a forwarded port", async () => {
    const [, { line, server }] = homes;
    line.forwardSsh(2222, server.ip);
    await laptop.ok("machine", "add", `root@${line.publicIp}:2222`);
    await laptop.seesUp("manager", "first", "second");
  });

  it("connects containers in both homes, also after their addresses change", async () => {
    const services = ["manager", "first", "second"].map(serviceOn).join("");
    await laptop.write("compose.yaml", `name: all\nservices:\n${services}`);
    await laptop.ok("compose", "up");
    await fetchFrom("manager", "first");
    await fetchFrom("first", "second");
    for (const { line } of homes) line.changeAddress();
    await fetchFrom("manager", "second");
    await fetchFrom("second", "first");
  });

  it("closes the manager's port with the last of them", async () => {
    await laptop.ok("compose", "down");
    await laptop.ok("machine", "remove", "second");
    expect(await openPorts(manager)).toContain("51874/udp");
    await laptop.ok("machine", "remove", "first");
    expect(await openPorts(manager)).toEqual(["22/tcp", "80,443/tcp"]);
  });
});
