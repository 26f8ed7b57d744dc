// The other tests in this folder prove nothing unless the fixture behaves like a real home's line.
import { type ChildProcess, spawn } from "node:child_process";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canRunNetworkCluster, runOn } from "../network/cluster.js";
import { DISTANT, type Home, Internet } from "./internet.js";

const ECHO_ADDRESS = `require("node:http")
  .createServer((request, response) => response.end(request.socket.remoteAddress))
  .listen(80, "0.0.0.0")`;

describe.runIf(canRunNetworkCluster).each([
  ["a short line", { mtu: 1_400 }],
  ["a distant line", DISTANT],
])("a home behind NAT with %s", (_, line) => {
  const listeners: ChildProcess[] = [];
  let internet: Internet;
  let home: Home;
  let rented: TestHost;
  let server: TestHost;

  const curl = (from: TestHost, ip: string, ...args: string[]) =>
    runOn(from, "curl", "-s", "--noproxy", "*", "-m3", ...args, `http://${ip}`);
  const seenAs = (ip: string) =>
    waitFor(`the address ${ip}`, async () => (await curl(server, rented.ip)).stdout === ip);

  beforeAll(async () => {
    internet = await Internet.create();
    rented = await internet.network.addHost("rented");
    home = await internet.addHome(line);
    server = await home.lan.addHost("home");
    for (const { enter } of [rented, server]) {
      listeners.push(spawn(enter[0], [...enter.slice(1), process.execPath, "-e", ECHO_ADDRESS]));
    }
  });

  afterAll(async () => {
    for (const listener of listeners) listener.kill();
    await internet[Symbol.asyncDispose]();
  });

  it("reaches the internet from its router's address, which can change", async () => {
    const first = home.publicIp;
    await seenAs(first);
    expect(home.changeAddress()).not.toBe(first);
    await seenAs(home.publicIp);
  });

  it("is reachable from its LAN only", async () => {
    const neighbour = await home.lan.addHost("neighbour");
    await waitFor("the server", async () => (await curl(neighbour, server.ip)).code === 0);
    for (const ip of [server.ip, home.publicIp]) expect((await curl(rented, ip)).code).toBe(28);
  });

  it("has the line's delay and MTU", async () => {
    const body = ["--data", "x".repeat(5_000), "-o/dev/null", "--write-out", "%{time_connect}"];
    const { stdout } = await curl(server, rented.ip, ...body);
    expect(1_000 * Number(stdout)).toBeGreaterThanOrEqual(line.roundTripMs ?? 0);
    expect((await runOn(server, "ip", "route", "get", rented.ip)).stdout).toContain("mtu 1400");
  });

  it("loses packets while the line is cut", async () => {
    home.cut();
    expect((await curl(server, rented.ip)).code).toBe(28);
    home.restore();
    await seenAs(home.publicIp);
  });
});
