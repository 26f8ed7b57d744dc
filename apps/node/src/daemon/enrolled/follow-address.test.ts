import { expect, it } from "vitest";
import { isAloneAtSite, replacementFor } from "./follow-address.js";

it.each([
  ["192.168.1.20", "192.168.178.31", "192.168.178.31"],
  ["203.0.113.1", "198.51.100.7", "198.51.100.7"],
  ["192.168.1.20", undefined, "127.0.0.1"],
  ["10.0.0.2", "203.0.113.1", "127.0.0.1"],
  ["100.101.102.103", "192.168.1.20", "127.0.0.1"],
  ["100.101.102.103", "203.0.113.1", "127.0.0.1"],
])("replaces %s, given the default route's %s, with %s", (lost, routed, expected) => {
  expect(replacementFor(lost, routed)).toBe(expected);
});

it.each([
  ["a rented server", { distant: { exposed: true } }, true],
  ["a removed machine", { removed: true }, true],
  ["a machine of its LAN", {}, false],
])("with %s, decides whether a home server follows its address", (_, other, follows) => {
  const members = new Map([
    ["home", { value: {} }],
    ["other", { value: other }],
  ]);
  expect(isAloneAtSite(members, "home")).toBe(follows);
  expect(isAloneAtSite(members, "other")).toBe(false);
});
