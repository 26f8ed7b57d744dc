import { expect, it } from "vitest";
import { parseNetwork } from "./addresses.js";
import { choosePaths } from "./paths.js";

/** Chooses the path to a public cluster while no connection arrives. SSH has used the first address. */
async function pathOf(...addresses: string[]) {
  const [ip] = addresses;
  const words = { ssh: ["100.64.0.9", "50000", ip, "22"], addresses };
  const facts = { network: parseNetwork((name) => words[name] ?? []), machineId: "new" };
  const server = { label: "new", address: ip, directHost: ip, run: async () => "" };
  const contact = { ip: "203.0.113.1", port: 49_153, probe: async () => ({ hasClient: false }) };
  const [path] = await choosePaths([{ server, facts, ip }], { members: [], contact }, {});
  return path?.kind;
}

it("takes no public server for one behind NAT if SSH has used a VPN", async () => {
  expect(await pathOf("100.64.0.2", "192.168.1.2")).toBe("behind-nat");
  expect(await pathOf("100.64.0.2", "203.0.113.2")).toBeUndefined();
});
