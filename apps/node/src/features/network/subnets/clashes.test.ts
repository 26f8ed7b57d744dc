import { expect, it } from "vitest";
import { findClash } from "./clashes.js";

it.each([
  ["10.1.0.0/24", "subnet-has-route"],
  ["10.1.0.0/16", undefined],
])("gives a reason only if a machine's route %s is the subnet itself", (route, expected) => {
  const networkPeer = new Map([["m1", { value: { routes: [route], endpoint: "192.0.2.1" } }]]);
  const records = new Proxy({ networkPeer }, { get: (known, kind) => known[kind] ?? new Map() });
  const view = { machines: new Map(), records };
  const [text, , reason] = findClash(view, "a", { subnet: "10.1.0.0/24" }, new Map());
  expect(text).toContain(`overlaps the route to ${route} on m1`);
  expect(reason).toBe(expected);
});
