import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { ProcessExit } from "@flotilla/supervisor";
import { parseExecLine } from "@flotilla/units";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { probe } from "./probe.js";

const HOST = "127.0.0.1";
const AT = { host: HOST, run: async () => undefined };

describe("a health check", () => {
  const server = createServer(({ url }, response) => {
    if (url === "/silent") return;
    response.writeHead(url === "/well" ? 200 : 503).end();
  });
  let port: number;
  beforeAll(async () => {
    await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
    ({ port } = server.address() as AddressInfo);
  });
  afterAll(() => {
    server.closeAllConnections();
    server.close();
  });

  it("HTTP: a status below 400 is healthy; other statuses and timeouts are not", async () => {
    const get = (path: string, ms = 10_000) =>
      probe({ type: "http", port, path }, AT, AbortSignal.timeout(ms));
    expect(await get("/well")).toBeUndefined();
    expect(await get("/ill")).toContain("returned status 503");
    expect(await get("/silent", 50)).toContain("timeout");
  });

  it("by HTTP: works on a port that fetch blocks, with a body that never ends", async () => {
    // The port is fixed, so each run takes a loopback address of its own.
    const host = `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
    const blocked = createServer((_, response) => void response.write("endless"));
    onTestFinished(() => blocked.close().closeAllConnections());
    await once(blocked.listen(10_080, host), "listening");
    const check = { type: "http", port: 10_080, path: "/" } as const;
    expect(await probe(check, { ...AT, host }, AbortSignal.timeout(60_000))).toBeUndefined();
  });

  it("command: exit code 0 is healthy, as is a failure marked as ignored", async () => {
    const execute = (line: string, exit: ProcessExit | undefined) => {
      const [command] = parseExecLine(line).commands;
      const at = { host: HOST, run: async () => exit };
      return probe({ type: "exec", command: command! }, at, AbortSignal.timeout(10_000));
    };
    expect(await execute("/bin/look", { type: "exited", code: 0 })).toBeUndefined();
    expect(await execute("-/bin/look", { type: "exited", code: 1 })).toBeUndefined();
    expect(await execute("/bin/look", { type: "exited", code: 1 })).toBe("/bin/look exited with 1");
    expect(await execute("/bin/look", undefined)).toBe("the unit is not running");
  });

  it("TCP: an accepted connection is healthy", async () => {
    const reach = (to: number) => probe({ type: "tcp", port: to }, AT, AbortSignal.timeout(10_000));
    expect(await reach(port)).toBeUndefined();
    expect(await reach(1)).toContain("ECONNREFUSED");
  });
});
