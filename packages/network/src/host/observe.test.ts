import { expect, it } from "vitest";
import { observeHost } from "./observe.js";

it("tells the routes of other tables from those of the main table", async () => {
  const output = [
    "[]",
    "/run/netns/*",
    "172.25.8.0/24 dev tailscale0 table 52 ",
    "100.100.100.100 dev tailscale0 table 52 ",
    "9 172.24.0.0/16 table 52 ",
    "default dev wg0 table 51820 scope 253 ",
    "192.168.1.0/24 dev eth0 proto 2 scope 253 src 192.168.1.5 ",
    "2 192.168.1.5 dev eth0 table 255 proto 2 scope 254 src 192.168.1.5 ",
    "3 192.168.1.255 dev eth0 table 255 proto 2 scope 253 src 192.168.1.5 ",
  ];
  const { routes, policyRoutes } = await observeHost(async () => output.join("\n"));
  expect(routes.map(({ destination }) => destination)).toEqual(["192.168.1.0/24"]);
  expect(policyRoutes.map(({ destination }) => destination)).toEqual([
    "172.25.8.0/24",
    "100.100.100.100/32",
  ]);
});
