import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { findPortProblem, publishedPortsOf } from "./host-ports.js";

/** Returns a port of the loopback address that this process keeps open. */
async function openPort(protocol) {
  const ip = "127.0.0.1";
  const socket =
    protocol === "tcp" ? createServer().listen(0, ip) : createSocket("udp4").bind(0, ip);
  onTestFinished(() => void socket.close());
  await once(socket, "listening");
  const { port } = socket.address();
  return { ip, first: port, last: port, protocol };
}

it.each(["tcp", "udp"])(
  "counts a bound %s port as free only if the move releases it",
  async (protocol) => {
    const ports = await openPort(protocol);
    const released = { ...ports, ip: "0.0.0.0", holder: "old", isReleased: true };
    const staying = { ...ports, holder: "other" };

    expect(await findPortProblem(ports, [])).toMatch(/is used by a program of the host$/);
    expect(await findPortProblem(ports, [released])).toBeUndefined();
    expect(await findPortProblem(ports, [released, staying])).toBe(
      `port 127.0.0.1:${ports.first}/${protocol} is used by other`,
    );
    expect(await findPortProblem({ ...ports, ip: "127.0.0.2" }, [staying])).toBeUndefined();
  },
);

it("needs only one port of a range", async () => {
  const wanted = { ip: "127.0.0.1", first: 10, last: 11, protocol: "tcp" };
  const staying = { ...wanted, last: 10, holder: "other" };
  const next = { ...wanted, first: 11, holder: "next" };
  expect(await findPortProblem(wanted, [staying, { ...next, isReleased: true }])).toBeUndefined();
  expect(await findPortProblem(wanted, [staying, next])).toMatch(/10-11\/tcp is used by next/);
});

it.each([
  [["open"], [8080]],
  [["open", "inner"], [8080]],
  [["inner", "lan"], []],
  [["host"], []],
])("finds the fixed ports of a container on %j", (networks, expected) => {
  const bindings = ["8080", "", "0"].map((HostPort) => ({ HostIp: "", HostPort }));
  const container = dockerContainer("shop/web", {
    networks,
    HostConfig: { PortBindings: { "80/tcp": bindings } },
  });
  const known = [
    { Name: "inner", Driver: "bridge", Internal: true },
    { Name: "lan", Driver: "macvlan" },
  ];
  expect(publishedPortsOf(container, known).map(({ first }) => first)).toEqual(expected);
});
