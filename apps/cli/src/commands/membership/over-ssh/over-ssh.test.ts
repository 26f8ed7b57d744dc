import { expect, it } from "vitest";
import { addressNear, parseNetwork, reachedAddress, sharedNetworks } from "./addresses.js";
import { Server } from "./server.js";

const serverOf = (label: string) =>
  new Server(
    label,
    { strictHostKeyChecking: true, timeoutSeconds: 1, username: "usual" },
    () => {},
  );

it.each([
  ["web-1", "usual", "web-1"],
  ["root@10.0.0.1:2222", "root", "10.0.0.1:2222"],
  ["a.b@corp.test@[fd00::1]:22", "a.b@corp.test", "[fd00::1]:22"],
])("reads the server %s", (label, username, address) => {
  expect(serverOf(label)).toMatchObject({ username, address });
});

it.each(["", "root@", "-v", "root@-v", "a b", "ssh://host"])("refuses the server %j", (label) => {
  expect(() => serverOf(label)).toThrow("is not [USER@]HOST[:PORT]");
});

/** A server with `ADDRESS LINK NETWORK/BITS` for each interface, which SSH reached at the first. */
function serverWith(...links: string[]) {
  const parts = links.map((link) => link.split(/[ /]/));
  const hex = (bytes: number[]) => Buffer.from(bytes).reverse().toString("hex");
  const routes = parts.map(([, link, network, bits]) => {
    const mask = [0, 1, 2, 3].map((i) => (Number(bits) > 8 * i ? 255 : 0));
    return [link, hex(network.split(".").map(Number)), hex(mask)].join();
  });
  const facts = {
    ssh: ["198.51.100.9", "50000", parts[0][0], "22"],
    addresses: ["127.0.0.1", ...parts.map(([address]) => address)],
    routes: [...routes, "eth0,00000000,00000000"],
  };
  return parseNetwork((name) => facts[name] ?? []);
}

it.each([
  ["a second interface", (n) => `10.0.0.${n} eth1 10.0.0.0/24`, [["10.0.0.1", "10.0.0.2"]]],
  ["a route to other subnets", (n) => `10.0.${n}.2 eth1 10.0.0.0/16`, [["10.0.1.2", "10.0.2.2"]]],
  ["separate networks", (n) => `10.0.${n}.2 eth1 10.0.${n}.0/24`, []],
  ["NAT adapters", () => "10.0.2.15 nat0 10.0.2.0/24", []],
  ["Docker's bridges", (n) => `172.17.0.${n} docker0 172.17.0.0/16`, []],
])("finds the shared private networks of servers with %s", (_, link, expected) => {
  const servers = [1, 2].map((n) => serverWith(`203.0.113.${n} eth0 203.0.113.0/24`, link(n)));
  expect(sharedNetworks(servers)).toEqual(expected);
  expect(sharedNetworks(servers.slice(1))).toEqual([]);
});

it("prefers the network that SSH has used, and takes no loopback address from a forwarded port", () => {
  const server = (n) => serverWith(`10.1.0.${n} eth1 10.1.0.0/24`, `10.0.0.${n} eth0 10.0.0.0/24`);
  const reordered = { ...server(1), privateAddresses: ["10.0.0.1", "10.1.0.1"] };
  expect(sharedNetworks([reordered, server(2)])[0]).toEqual(["10.1.0.1", "10.1.0.2"]);
  expect(addressNear(server(2), "10.0.0.1")).toBe("10.0.0.2");
  expect(addressNear(server(2), "203.0.113.1")).toBeUndefined();
  expect(reachedAddress(server(2))).toBe("10.1.0.2");
  expect(reachedAddress(serverWith("127.0.0.1 lo 127.0.0.0/8"))).toBeUndefined();
});
