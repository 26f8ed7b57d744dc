import { describe, expect, it } from "vitest";
import { placeAddress, shouldHold } from "./decisions.js";
import { runUntilSuccess } from "./holder-command.js";
import { checkAddress } from "./routes.js";

describe("shouldHold", () => {
  it.each([
    [undefined, "ready", 0, true, true],
    ["self", "ready", 0, true, true],
    ["other", "ready", 0, false, false],
    ["self", "unable", 0, false, false],
    ["self", "leaving", 0, true, false],
    ["self", "leaving", 0, false, true],
    ["self", "unhealthy", 1_000, true, true],
    ["self", "unhealthy", 3_000, true, false],
    [undefined, "unhealthy", 0, true, false],
    [undefined, "unhealthy", 9_000, false, true],
  ])("holder %s, %s for %d ms, other ready %s: %s", (holder, own, unfitMs, isOtherReady, holds) => {
    expect(shouldHold({ holder, own, unfitMs, isOtherReady })).toBe(holds);
  });
});

describe("placeAddress", () => {
  const link = (name, isUp, ...addresses) => ({
    name,
    isUp,
    addresses: addresses.map(([ip, prefix, isFloating]) => ({ ip, prefix, isFloating })),
  });
  const links = [
    link("lo", true, ["127.0.0.1", 8]),
    link("eth0", true, ["203.0.113.5", 32], ["203.0.113.9", 32, true]),
    link("eth1", true, ["192.168.1.130", 25]),
    link("eth2", false, ["10.0.0.1", 24]),
  ];
  it.each([
    ["192.168.1.200", {}, "eth1"],
    ["192.168.1.100", {}, "no interface is in its subnet"],
    ["192.168.1.100", { command: "x" }, "lo"],
    ["192.168.1.128", {}, "it is the network or broadcast address of eth1"],
    ["192.168.1.255", {}, "it is the network or broadcast address of eth1"],
    ["203.0.113.5", { interface: "eth0" }, "it is already configured on eth0"],
    ["203.0.113.9", { interface: "eth0" }, "eth0"],
    ["10.0.0.9", { interface: "eth2" }, "interface eth2 does not exist or is down"],
    ["shop.example.com", { command: "x" }, undefined],
  ])("%s with %j: %s", (address, settings, expected) => {
    const placement = placeAddress(address, settings, links);
    expect(placement.problem ?? placement.link?.name).toBe(expected);
  });
});

it.each([
  ["127.0.0.2", /loopback/],
  ["224.0.0.1", /multicast/],
  ["2001:db8::1", /IPv6/],
  ["192.0.2.1/24", /neither/],
  ["192.0.2.256", /neither/],
  ["shop.example.com", /needs a command/],
])("refuses the address %s", (address, message) => {
  expect(() => checkAddress(address, {})).toThrow(message);
});

it("reports why a holder's command fails, and stops when the address is lost", async () => {
  const stop = new AbortController();
  const results = [];
  await runUntilSuccess({
    command: 'set -e; sleep 600 & echo "no route to $FLOTILLA_ADDRESS" >/dev/stderr; exit 3',
    variables: { FLOTILLA_ADDRESS: "192.0.2.1" },
    signal: stop.signal,
    onResult: (error) => results.push(error) && stop.abort(),
  });
  expect(results).toEqual(["exit status 3: no route to 192.0.2.1"]);
});
