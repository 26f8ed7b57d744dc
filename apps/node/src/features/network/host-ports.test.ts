import { once } from "node:events";
import { createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { checkPortsAhead, checkWithGateways, choosePorts } from "./host-ports.js";

const span = (first: number, last = first) => ({ first, last });
const tcp = { container: span(80), protocol: "tcp" } as const;
const taken = [
  [{ ip: "127.0.0.1", host: 8000, container: 80, count: 2, protocol: "tcp" }, "used by a"],
] as const;
const free = async () => undefined;

it("takes the first free ports of a range, by address and protocol", async () => {
  const mappings = [
    { ...tcp, host: span(8000, 8005) },
    { ...tcp, host: span(8000), protocol: "udp" },
    { ...tcp, host: span(8001), ip: "127.0.0.2" },
    { ...tcp, container: span(80, 82) },
    tcp,
  ] as const;
  const ports = await choosePorts(mappings, taken, free);
  expect(ports.map(({ host }) => host)).toEqual([8002, 8000, 8001, 30_000, 30_003]);
});

it("finds ahead that the host has a port, unless that is a container's", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address();
  const mappings = [{ ...tcp, ip: "127.0.0.1", host: span(port) }];

  await expect(checkPortsAhead(mappings, [])).rejects.toThrow("used by a process on the host");
  const ofOldRun = { host: port, container: 80, count: 1, protocol: "tcp" };
  await expect(checkPortsAhead(mappings, [ofOldRun])).resolves.toBeUndefined();
});

it("names the unit that has a port", async () => {
  await expect(choosePorts([{ ...tcp, host: span(8001) }], taken, free)).rejects.toThrow(
    "cannot publish port 8001/tcp: it is used by a",
  );
});

it("leaves a port to the host process that listens on it", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const host = span((server.address() as { port: number }).port);
  await expect(choosePorts([{ ...tcp, ip: "127.0.0.1", host }], [])).rejects.toThrow(
    "used by a process on the host",
  );
});

it("takes a port on a gateway that the host is about to get, unless a process has it on all addresses", async () => {
  const server = createServer().listen(0, "0.0.0.0");
  await once(server, "listening");
  const host = span((server.address() as { port: number }).port);
  const choose = (ip) =>
    choosePorts([{ ...tcp, ip, host }], [], checkWithGateways(["203.0.113.1"]));
  await expect(choose("203.0.113.1")).rejects.toThrow("used by a process on the host");

  await once(server.close(), "close");
  expect(await choose("203.0.113.1")).toMatchObject([{ ip: "203.0.113.1", host: host.first }]);
  await expect(choose("203.0.113.2")).rejects.toThrow("an address that this machine does not have");
});
