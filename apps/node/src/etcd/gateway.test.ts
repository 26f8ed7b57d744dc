import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { afterEach, expect, test } from "vitest";
import type { Names } from "./bootstrap/dns-srv.js";
import { parseGateway, startGateway } from "./gateway.js";

const open: { close(): unknown }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.close();
});

/** A server that says its name and hangs up. */
async function named(name: string): Promise<Server & { readonly address: string }> {
  const server = createServer((socket) => socket.end(name));
  open.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as { port: number };
  return Object.assign(server, { address: `127.0.0.1:${port}` }) as never;
}

async function ask(address: string): Promise<string> {
  const [host, port] = address.split(":");
  const socket = connect(Number(port), host);
  let received = "";
  for await (const chunk of socket) received += String(chunk);
  return received;
}

test("connections go to the endpoints in turn, past one that is gone", async () => {
  const [a, gone, b] = [await named("a"), await named("gone"), await named("b")];
  const endpoints = [a, gone, b].map(({ address }) => address).join();
  gone.close();
  const gateway = await startGateway(
    parseGateway([`--endpoints=${endpoints}`, "start", "--listen-addr", "127.0.0.1:0"]),
  );
  open.push({ close: () => gateway.stop() });
  const received: string[] = [];
  for (let i = 0; i < 4; i++) received.push(await ask(gateway.address));
  expect(received).toEqual(["a", "b", "b", "a"]);
  a.close();
  b.close();
  expect(await ask(gateway.address)).toBe("");
});

test("a client that reads slowly gets all, though the endpoint has hung up", async () => {
  const received = "a".repeat(4_000_000);
  const { address } = await named(received);
  const gateway = await startGateway(
    parseGateway([`--endpoints=${address}`, "start", "--listen-addr", "127.0.0.1:0"]),
  );
  open.push({ close: () => gateway.stop() });
  const [host, port] = gateway.address.split(":");
  const socket = connect(Number(port), host);
  let length = 0;
  for await (const chunk of socket) {
    length += (chunk as Buffer).length;
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  expect(length).toBe(received.length);
});

test("endpoints are found by DNS, without TLS only where that is allowed", async () => {
  const [, port = ""] = (await named("a")).address.split(":");
  const names: Names = {
    srv: async (name) => {
      if (name !== "_etcd-client-blue._tcp.example.org") throw new Error(`${name}: no such name`);
      return [{ name: "127.0.0.1", port: Number(port) }];
    },
    addresses: async () => [],
  };
  const flags = ["start", "--listen-addr=127.0.0.1:0", "--discovery-srv=example.org"];
  const blue = parseGateway([...flags, "--discovery-srv-name=blue", "--insecure-discovery"]);
  const gateway = await startGateway(blue, names);
  open.push({ close: () => gateway.stop() });
  expect(await ask(gateway.address)).toBe("a");
  const secure = parseGateway([...flags, "--discovery-srv-name=blue"]);
  await expect(startGateway(secure, names)).rejects.toThrow(
    `all for members without TLS (use --insecure-discovery to accept them): http://127.0.0.1:${port}`,
  );
  await expect(startGateway(parseGateway(flags), names)).rejects.toThrow(
    "no SRV records of client URLs in example.org: Error: _etcd-client-ssl._tcp.example.org",
  );
});

test.each([
  ["1m", 60_000],
  ["1h30m", 5_400_000],
  ["1.5s", 1_500],
  ["0", 0],
])("--retry-delay=%s is taken", (delay, retryDelayMs) => {
  expect(parseGateway(["start", `--retry-delay=${delay}`])).toMatchObject({ retryDelayMs });
});

test.each([
  [["--endpoints=a:1"], "expected the subcommand"],
  [["start", "--endpoints=nonsense"], '"nonsense" is not of the form host:port'],
  [["start", "--nonsense=1"], "unknown flag: --nonsense"],
  [["start", "--retry-delay=soon"], "--retry-delay"],
])("%j is refused", (argv, message) => {
  expect(() => parseGateway(argv)).toThrow(message);
});
